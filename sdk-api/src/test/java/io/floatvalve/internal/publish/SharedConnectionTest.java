package io.floatvalve.internal.publish;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A publisher may use a larger window only while no other one of its connection is sending. */
final class SharedConnectionTest {
  private final FakePublishBroker broker = new FakePublishBroker();
  private final Publishers publishers = new Publishers(broker, event -> {});

  @AfterEach
  void closePublishers() {
    publishers.closeWithin(Duration.ZERO);
  }

  @Test
  void confirmForOnePublisher_meansThatAnotherIsNotAlone() throws Exception {
    PublisherEngine first = new BytesPublisherBuilder(publishers).openEngine();
    PublisherEngine second = new BytesPublisherBuilder(publishers).openEngine();
    long before = System.nanoTime();

    var outcome = first.publish(Message.of(new byte[10]));
    broker.confirm(1);
    var unused = outcome.get(30, TimeUnit.SECONDS);

    assertThat(publishers.sharing().answeredAlone(second, before)).isFalse();
  }
}
