package io.floatvalve.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@NeedsRabbit
final class ReturnedMessagesTest {
  @Test
  void publisherWithoutABinding_logsItsProcessAndItsReturnedMessages(
      RabbitNode node, @TempDir Path folder) throws IOException {
    try (var messaging = RabbitMessaging.create(node.uri())) {
      messaging.logLatencies(folder);
      var orders =
          messaging.exchangePublisher("amq.direct", "unbound", Codec.bytes()).name("orders").open();
      for (int i = 0; i < 8; i++) {
        orders.publishAsync(new byte[1]).join();
      }
    }

    try (Stream<Path> files = Files.list(folder)) {
      assertThat(files.findFirst().orElseThrow())
          .content()
          .containsPattern("#\\[Process: \\S+ \\(pid " + ProcessHandle.current().pid() + "\\)]");
    }
    assertThat(new Logs(folder).output(folder.toString()))
        .contains("8 of 8 messages were returned");
  }
}
