package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.core.Queue;

/** The queues, the concurrency or the connection of a listener change while it has work. */
@NeedsRabbit
final class SwitchedChangesTest extends SwitchFixture {
  @ParameterizedTest
  @CsvSource({"false,addQueues", "true,addQueues", "true,addQueueNames", "true,setQueues"})
  void autoDeleteQueue_losesNothing_whenTheConcurrencyChanges(boolean switched, String how)
      throws Exception {
    var temporary = new Queue(queue + ".temporary", true, false, true);
    client.channel.queueDeclare(temporary.getName(), true, false, true, Map.of());
    client.send(temporary.getName(), numbers(1_000));
    var permits = new Semaphore(20);
    var container =
        service(switched)
            .with(SIMPLE + "prefetch=10")
            .customize(each -> each.setReceiveTimeout(20))
            .start(
                queue,
                body -> {
                  permits.acquire();
                  calls.add(body);
                })
            .container();
    switch (how) {
      case "addQueues" -> container.addQueues(temporary);
      case "addQueueNames" -> container.addQueueNames(temporary.getName());
      default -> {
        container.stop();
        container.setQueues(temporary);
        container.start();
      }
    }
    awaitCalls(20);

    for (int concurrency = 2; concurrency <= 4; concurrency++) {
      container.setConcurrentConsumers(concurrency);
    }
    permits.release(10_000);

    eventually().untilAsserted(() -> assertThat(Set.copyOf(calls).size()).isEqualTo(1_000));
  }

  @Test
  void startThatNeedsSpringsConsumers_interruptsNoCall() throws Exception {
    String temporary = queue + ".temporary";
    client.channel.queueDeclare(temporary, true, false, true, Map.of());
    List<String> queues = new ArrayList<>();
    for (int i = 0; i < 8; i++) { // the listener starts its queues in the order of their hashes
      queues.add(queue + "." + i);
      client.channel.queueDeclare(queues.get(i), true, false, false, Map.of("x-expires", 600_000));
      client.send(queues.get(i), List.of("" + i));
    }
    queues.add(temporary);
    var end = new CountDownLatch(1);
    var container =
        service(true)
            .customize(each -> each.setShutdownTimeout(100))
            .start(
                queue,
                body -> {
                  calls.add(body);
                  end.await();
                })
            .container();
    container.stop();
    container.setQueueNames(queues.toArray(String[]::new));

    container.start();
    end.countDown();

    eventually().untilAsserted(() -> assertThat(Set.copyOf(calls).size()).isEqualTo(8));
    assertThat(calls).doesNotHaveDuplicates();
  }

  @Test
  void queueThatMovesToAnotherListener_keepsItsOrder() throws Exception {
    client.send(queue, numbers(1_000));
    var secondHasBegun = new CountDownLatch(1);
    var second =
        service(true)
            .start(
                client.newQueue("classic"),
                body -> {
                  calls.add(body);
                  secondHasBegun.countDown();
                })
            .container();
    var first =
        service(true)
            .with(SIMPLE + "prefetch=200")
            .customize(container -> container.setShutdownTimeout(60_000))
            .start(
                queue + "," + client.newQueue("classic"),
                body -> {
                  calls.add(body);
                  if (calls.size() >= 10) {
                    boolean unused = secondHasBegun.await(2, TimeUnit.SECONDS);
                  }
                })
            .container();
    awaitCalls(10);

    first.removeQueueNames(queue);
    second.addQueueNames(queue);

    awaitCalls(1_000);
    List<Integer> order = calls.stream().map(Integer::valueOf).toList();
    var highest = new AtomicInteger(-1);
    assertThat(order.stream().filter(n -> highest.getAndAccumulate(n, Math::max) >= n).count())
        .as("messages out of order")
        .isZero();
  }

  @Test
  void listenerThatRemovesItsQueue_doesNotWaitForItself() throws Exception {
    var started = new CompletableFuture<ListenerService>();
    started.complete(
        service(true)
            .customize(container -> container.setShutdownTimeout(3_600_000))
            .start(
                queue + "," + client.newQueue("classic"),
                body -> {
                  started.join().container().removeQueueNames(queue);
                  calls.add(body);
                }));

    client.send(queue, List.of("a"));

    awaitCalls(1);
  }

  @ParameterizedTest
  @CsvSource({"false,false", "true,false", "true,true"})
  void lowerConcurrency_countsTheCallsThatStillRun(boolean switched, boolean queueHasItsOwn)
      throws Exception {
    client.send(queue, numbers(100));
    var end = new CountDownLatch(1);
    var service = service(switched).with(SIMPLE + "concurrency=8", SIMPLE + "prefetch=1");
    if (queueHasItsOwn) {
      service.with(property("concurrency=8"));
    }
    service
        .customize(container -> container.setReceiveTimeout(20))
        .start(
            queue,
            body -> {
              calls.add(body);
              end.await();
            });
    try {
      awaitCalls(8);

      service.container().setConcurrentConsumers(6);

      eventually().during(Duration.ofSeconds(1)).untilAsserted(() -> assertThat(calls).hasSize(8));
    } finally {
      end.countDown();
    }
    eventually().until(() -> calls.containsAll(numbers(100)));
  }

  @Test
  void waitForTheCallsOfAReplacedConsumer_doesNotUseUpTheHandlerTimeout() throws Exception {
    client.send(queue, numbers(5));
    var container =
        service(true)
            .with(SIMPLE + "concurrency=4", SIMPLE + "prefetch=1", property("handler-timeout=3s"))
            .start(
                queue,
                body -> {
                  calls.add(body);
                  Thread.sleep(2_000);
                  calls.add("ended");
                })
            .container();
    awaitCalls(4);

    container.setConcurrentConsumers(2);

    eventually().until(() -> calls.stream().filter("ended"::equals).count() == 5);
    assertThat(calls).as("no call was interrupted and repeated").hasSize(10);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void activeConsumerCount_isZero_whileTheBrokerIsAway(boolean switched) throws Exception {
    FaultProxy proxy = proxy();
    var container =
        closeLater(new ListenerService(proxy.port(), switched))
            .with(SIMPLE + "concurrency=2")
            .customize(each -> each.setReceiveTimeout(20))
            .start(queue, calls::add)
            .container();
    eventually().until(() -> container.getActiveConsumerCount() == 2);

    proxy.refuse().cut(FaultProxy.Cut.RESET);
    eventually().untilAsserted(() -> assertThat(container.getActiveConsumerCount()).isZero());

    proxy.accept();
    if (switched) { // Spring waits 5 seconds before it reconnects
      eventually().until(() -> container.getActiveConsumerCount() == 2);
    }
  }
}
