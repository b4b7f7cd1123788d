package io.floatvalve.rabbitmq;

import io.floatvalve.Codec;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.ThreadGroupRun;
import java.nio.file.Path;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A job in a new JVM, in which the JDK has not started its own threads yet. */
@NeedsRabbit
final class ShortJobTest {
  @Test
  void close_leavesNoThreadForWhichMavenWouldWait(RabbitNode node, @TempDir Path folder)
      throws Exception {
    ThreadGroupRun.assertSucceeds(ChildJvm.of(Job.class, node.uri()), folder);
  }

  static final class Job {
    private Job() {}

    public static void main(String[] args) throws Exception {
      ThreadGroupRun.run(() -> exchangeOneMessage(args[0], "job-" + UUID.randomUUID()));
    }

    private static String exchangeOneMessage(String url, String name) throws Exception {
      try (var messaging = RabbitMessaging.create(url)) {
        messaging.declare(RabbitQueue.classic(name));
        messaging.consumer(name).startReplying(Codec.text(), request -> "done");
        return messaging.requester(name, Codec.text(), Codec.text()).open().requestAsync("a").get();
      }
    }
  }
}
