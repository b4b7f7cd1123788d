package io.floatvalve.pulsar;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.lang.reflect.Method;
import org.apache.pulsar.client.api.PulsarClient;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Repeats tests that need the client's internal classes, with their names in Pulsar 5. */
@NeedsPulsar(ownProcess = true)
final class RenamedClientTest {
  private static final ClassLoader RENAMING = new RenamingClassLoader();

  enum Feature {
    ADAPTIVE_PERMITS,
    PATTERNS,
    COMPACTED_TOPICS
  }

  @ParameterizedTest
  @EnumSource
  void feature_worksWithRenamedClasses(Feature feature, PulsarNode node) throws Exception {
    Method check =
        RENAMING
            .loadClass(Checks.class.getName())
            .getDeclaredMethod("run", String.class, PulsarNode.class);
    check.setAccessible(true);
    check.invoke(null, feature.name(), node);
  }

  /** Runs in the renaming class loader. */
  static final class Checks {
    private Checks() {}

    static void run(String feature, PulsarNode node) throws Exception {
      assertThat(PulsarClient.builder().getClass().getName())
          .startsWith("org.apache.pulsar.shade.org.apache.pulsar.");
      switch (Feature.valueOf(feature)) {
        case ADAPTIVE_PERMITS -> new ClientVersionTest().prefetch_canBeChangedWhileConsuming(node);
        case PATTERNS -> check(new PatternConsumerTest(node));
        case COMPACTED_TOPICS -> check(new CompactedTopicTest(node));
      }
    }

    private static void check(PatternConsumerTest test) throws Exception {
      try {
        test.laterTopic_sharesTheAdaptivePermits_andCountsInTheBacklog();
      } finally {
        test.close();
      }
    }

    private static void check(CompactedTopicTest test) throws Exception {
      try {
        test.successor_handlesNothingAgain(1);
      } finally {
        test.close();
      }
    }
  }
}
