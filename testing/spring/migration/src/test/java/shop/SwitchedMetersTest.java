package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Spring Boot's {@code rabbitmq.*} meters count the messages of a switched listener. */
@NeedsRabbit
final class SwitchedMetersTest extends SwitchFixture {
  private static List<Integer> counts(ListenerService service) {
    MeterRegistry meters = service.context.getBean(MeterRegistry.class);
    return Stream.of("consumed", "acknowledged", "rejected")
        .map(name -> (int) meters.get("rabbitmq." + name).counter().count())
        .toList();
  }

  private static void awaitCounts(ListenerService service, Integer... expected) {
    eventually().untilAsserted(() -> assertThat(counts(service)).containsExactly(expected));
  }

  @ParameterizedTest
  @CsvSource({"false,false", "true,false", "true,true"})
  void meters_countSuccessesAndRejections(boolean switched, boolean hasUri) throws Exception {
    client.send(queue, numbers(25));
    var service = service(switched).withActuatorsMeters();
    if (hasUri) {
      service.with("floatvalve.uri=amqp://127.0.0.1:" + broker.port());
    }
    service
        .with(SIMPLE + "default-requeue-rejected=false")
        .start(
            queue,
            body -> {
              if (Integer.parseInt(body) % 5 == 4) {
                throw new IllegalStateException("caused by the test");
              }
            });

    awaitCounts(service, 25, 20, 5);
    assertThat(service.floatvalveConsumes(queue)).isEqualTo(switched);
  }

  @Test
  void confirmedMeter_countsEachMessageOfAPublisher() {
    var service = service(true).withActuatorsMeters().start(queue, calls::add);
    MeterRegistry meters = service.context.getBean(MeterRegistry.class);

    try (var publisher =
        service.context.getBean(Messaging.class).publisher(queue, Codec.text()).open()) {
      publisher.publishAll(numbers(3_000));
    }

    var confirmed = meters.get("rabbitmq.acknowledged_published").counter();
    eventually().untilAsserted(() -> assertThat(confirmed.count()).isEqualTo(3_000));
  }

  @Test
  void rejection_doesNotCountEarlierMessagesThatStillRun() throws Exception {
    client.send(queue, List.of("slow", "bad"));
    var end = new CountDownLatch(1);
    var service =
        service(true)
            .withActuatorsMeters()
            .with(SIMPLE + "default-requeue-rejected=false", SIMPLE + "concurrency=2")
            .start(
                queue,
                body -> {
                  if (body.equals("bad")) {
                    throw new IllegalStateException("caused by the test");
                  }
                  end.await();
                });
    client.take(queue + ".rejected", 1);
    end.countDown();

    awaitCounts(service, 2, 1, 1);
  }

  /** On such a queue, a new prefetch needs a consumer that amqp-client does not know. */
  @Test
  void singleActiveConsumer_countsItsAcknowledgements_afterAChangeOfThePrefetch() throws Exception {
    queue = client.newQueue(Map.of("x-queue-type", "quorum", "x-single-active-consumer", true));
    client.send(queue, numbers(1_000));
    var service = service(true).withActuatorsMeters().start(queue, calls::add);

    awaitCounts(service, 1_000, 1_000, 0);
  }
}
