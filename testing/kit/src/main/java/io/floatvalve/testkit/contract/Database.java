package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * What a handler calls. It stores all messages of a call or none, and refuses keys that start with
 * "bad".
 */
final class Database {
  final AtomicInteger refusals = new AtomicInteger();
  final Queue<String> rows = new ConcurrentLinkedQueue<>();
  volatile boolean down;

  /** Returns a consumer that moves a message to the dead letters as soon as one attempt counts. */
  static ConsumerBuilder<String> consumer(Fixture fixture) throws Exception {
    return fixture
        .consumer()
        .concurrency(4)
        .maxAttempts(1)
        .backOffOn(IOException.class)
        .maxOutage(Duration.ofDays(1));
  }

  void insert(List<Delivery<String>> deliveries) {
    if (down || deliveries.stream().anyMatch(each -> each.value().startsWith("bad"))) {
      throw refuse();
    }
    deliveries.forEach(each -> rows.add(each.value()));
  }

  RuntimeException refuse() {
    refusals.incrementAndGet();
    return new IllegalStateException(new ConnectException("refused"));
  }

  void assertStoredOnce(List<Message> messages) {
    assertThat(rows).containsExactlyInAnyOrderElementsOf(TestMessages.texts(messages));
  }

  void assertKeyOrder() {
    for (String key : rows.stream().map(TestMessages::key).distinct().toList()) {
      assertThat(
              rows.stream()
                  .filter(each -> TestMessages.key(each).equals(key))
                  .map(TestMessages::number))
          .as(key)
          .isSorted();
    }
  }
}
