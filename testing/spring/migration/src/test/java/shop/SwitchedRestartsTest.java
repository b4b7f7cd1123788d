package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.PlainClient.numbers;

import io.floatvalve.testkit.NeedsRabbit;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Each stop of a listener counts a delivery for the messages that it has prefetched. */
@NeedsRabbit
final class SwitchedRestartsTest extends SwitchFixture {
  @Test
  @Tag("long")
  void restartsUnderABacklog_bringNoMessageToTheDeliveryLimit() throws Exception {
    String dead = queue;
    queue =
        client.declare(
            dead + ".source",
            Map.of(
                "x-queue-type",
                "quorum",
                "x-dead-letter-exchange",
                "",
                "x-dead-letter-routing-key",
                dead));
    client.send(queue, numbers(2_000));
    var service =
        service(true)
            .start(
                queue,
                body -> {
                  Thread.sleep(10);
                  calls.add(body);
                });

    for (int i = 0; i < 25; i++) {
      awaitCalls(calls.size() + 10);
      service.container().stop();
      service.container().start();
    }

    assertThat(client.count(dead)).isZero();
    eventually().until(() -> calls.contains("700"));
    assertThat(calls.stream().limit(700)).isEqualTo(numbers(700));
  }
}
