package examples;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Messaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;

/** Shows how long messages wait if one of four instances is slow, with two kinds of prefetch. */
public final class SlowInstance {
  private static final int MESSAGES = 1_000;
  private static final long INTERVAL_MILLIS = 5;

  public static void main(String[] args) throws Exception {
    String uri = args.length > 0 ? args[0] : "amqp://localhost";
    System.out.println("Four instances share 200 messages a second. Three need 20 ms, one 400 ms.");
    run(uri, "Adaptive prefetch", consumer -> consumer);
    run(uri, "Prefetch of 250", consumer -> consumer.prefetch(250));
  }

  private static void run(String uri, String name, UnaryOperator<ConsumerBuilder<String>> setting)
      throws InterruptedException {
    Map<String, Long> waitedMillis = new ConcurrentHashMap<>();
    var left = new CountDownLatch(MESSAGES);
    var bySlowInstance = new AtomicInteger();
    List<Messaging> fleet = new ArrayList<>();
    try {
      for (int i = 0; i < 4; i++) {
        boolean slow = i == 0;
        Messaging instance = RabbitMessaging.create(uri); // each has its own connection
        fleet.add(instance);
        instance.declare("thumbnails");
        setting
            .apply(instance.consumer("thumbnails", Codec.text()).concurrency(4))
            .start(
                delivery -> {
                  Thread.sleep(slow ? 400 : 20);
                  long waited = System.currentTimeMillis() - Long.parseLong(delivery.value());
                  if (waitedMillis.putIfAbsent(delivery.value(), waited) == null) {
                    bySlowInstance.addAndGet(slow ? 1 : 0);
                    left.countDown();
                  }
                });
      }
      publish(uri);
      left.await();
    } finally {
      fleet.forEach(Messaging::close);
    }
    long p99 = waitedMillis.values().stream().sorted().toList().get(MESSAGES * 99 / 100 - 1);
    System.out.printf(
        "%s: the slow instance handled %d of %d messages; 99 %% of all were done within %.1f s%n",
        name, bySlowInstance.get(), MESSAGES, p99 / 1e3);
  }

  /** Each message contains the time at which it is due. */
  @SuppressWarnings("FutureReturnValueIgnored") // close() waits for the confirms
  private static void publish(String uri) throws InterruptedException {
    try (var messaging = RabbitMessaging.create(uri)) {
      var publisher = messaging.publisher("thumbnails", Codec.text()).open();
      long start = System.currentTimeMillis();
      for (int i = 0; i < MESSAGES; i++) {
        long due = start + i * INTERVAL_MILLIS;
        Thread.sleep(Math.max(0, due - System.currentTimeMillis()));
        publisher.publishAsync(Long.toString(due));
      }
    }
  }
}
