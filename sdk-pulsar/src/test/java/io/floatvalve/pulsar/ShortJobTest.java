package io.floatvalve.pulsar;

import io.floatvalve.Codec;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.ThreadGroupRun;
import java.nio.file.Path;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A job in a new JVM, in which the JDK has not started its own threads yet. */
@NeedsPulsar
final class ShortJobTest {
  @Test
  void close_leavesNoThreadForWhichMavenWouldWait(PulsarNode node, @TempDir Path folder)
      throws Exception {
    ThreadGroupRun.assertSucceeds(ChildJvm.of(Job.class, node.serviceUrl()), folder);
  }

  static final class Job {
    private Job() {}

    public static void main(String[] args) throws Exception {
      ThreadGroupRun.run(() -> exchangeOneMessage(args[0], "job-" + UUID.randomUUID()));
    }

    private static String exchangeOneMessage(String url, String name) throws Exception {
      try (var messaging = PulsarMessaging.create(url)) {
        CompletableFuture<String> received = new CompletableFuture<>();
        messaging
            .consumer(name, Codec.text())
            .subscription("s")
            .start(each -> received.complete(each.value()));
        messaging.publisher(name, Codec.text()).open().publish("a");
        return received.get();
      }
    }
  }
}
