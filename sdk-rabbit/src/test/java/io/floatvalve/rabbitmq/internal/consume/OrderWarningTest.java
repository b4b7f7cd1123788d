package io.floatvalve.rabbitmq.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.rabbitmq.internal.connection.BrokerVersion;
import io.floatvalve.rabbitmq.internal.delivery.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.delivery.ConsumerKind;
import io.floatvalve.rabbitmq.internal.topology.QueueDeclaration;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import io.floatvalve.testkit.CapturedLog;
import java.io.IOException;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OrderWarningTest {
  @ParameterizedTest
  @CsvSource({
    "false,TOTAL,1,true",
    "false,TOTAL,0,false",
    "true,TOTAL,1,false",
    "true,BY_KEY,1,true"
  })
  void warning_needsAConsumerThatStays_andAnOrderThatWasAskedFor(
      boolean switched, Ordering ordering, int remaining, boolean warns) throws IOException {
    String name = UUID.randomUUID().toString();
    var properties = QueueProperties.of(QueueDeclaration.durable(name, "quorum"));
    var queue =
        new ConsumedQueue(
            name,
            false,
            Map.of(),
            properties,
            new BrokerVersion(4, 2),
            true,
            false,
            switched ? ConsumerKind.SWITCHED_LISTENER : ConsumerKind.OWN);

    try (CapturedLog log = CapturedLog.start()) {
      new QueueWarnings().checkAtStart(queue, ordering, 1, () -> remaining);

      assertThat(log.text().contains(name)).isEqualTo(warns);
    }
  }
}
