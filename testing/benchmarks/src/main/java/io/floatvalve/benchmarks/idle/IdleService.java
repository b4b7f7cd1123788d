package io.floatvalve.benchmarks.idle;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.CpuTime;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;

/** A process with a consumer and a publisher for each of some queues or topics. */
final class IdleService {
  static final String FLOATVALVE = "Floatvalve";
  static final String SUBSCRIPTION = "benchmark";

  /** Begins the last line, which has the seconds of the start and the idle share in percent. */
  static final String RESULT = "result ";

  private static final int LIMIT_SECONDS = 120;
  private static final byte[] PAYLOAD = new byte[100];

  private final String url;
  private final boolean deadLetters;
  private final List<String> names;
  private final CountDownLatch handled;

  /** Keeps the publishers reachable, as an application does. */
  private final List<Object> publishers = new ArrayList<>();

  private IdleService(String url, boolean deadLetters, List<String> names) {
    this.deadLetters = deadLetters;
    this.url = url;
    this.names = names;
    handled = new CountDownLatch(names.size());
  }

  /**
   * Takes the library, the URL, the seconds to wait, those to measure, two flags, and the names.
   */
  public static void main(String[] args) {
    try {
      new IdleService(args[1], Boolean.parseBoolean(args[5]), List.of(args).subList(6, args.length))
          .measure(
              args[0],
              Integer.parseInt(args[2]),
              Integer.parseInt(args[3]),
              Boolean.parseBoolean(args[4]));
    } catch (Exception e) {
      System.err.println(args[0] + " has failed: " + e);
      System.exit(1); // The threads of the clients would keep the process running.
    }
    System.exit(0);
  }

  private void measure(String library, int waitSeconds, int seconds, boolean byThread)
      throws Exception {
    long begin = System.nanoTime();
    AutoCloseable client = start(library);
    if (!handled.await(LIMIT_SECONDS, TimeUnit.SECONDS)) {
      throw new IllegalStateException(handled.getCount() + " messages were not handled");
    }
    double startSeconds = (System.nanoTime() - begin) / 1e9;
    double percent = seconds == 0 ? Double.NaN : idle(library, waitSeconds, seconds, byThread);
    client.close();
    System.out.println(RESULT + startSeconds + " " + percent);
  }

  private double idle(String library, int waitSeconds, int seconds, boolean byThread)
      throws InterruptedException {
    CpuTime unused = CpuTime.now(); // loads its classes before the measurement
    TimeUnit.SECONDS.sleep(waitSeconds);
    CpuTime before = CpuTime.now();
    TimeUnit.SECONDS.sleep(seconds);
    CpuTime after = CpuTime.now();
    double nanosPerPercent = seconds * 1e7;
    if (byThread) {
      CpuTime.print(
          library + " with " + publishers.size() + " of each, % of a core",
          after.nanosByThreadSince(before),
          nanosPerPercent);
    }
    return after.nanosSince(before) / nanosPerPercent;
  }

  private AutoCloseable start(String library) throws Exception {
    boolean rabbit = url.startsWith("amqp");
    if (library.equals(FLOATVALVE)) {
      return startFloatvalve(rabbit ? RabbitMessaging.create(url) : PulsarMessaging.create(url));
    }
    return rabbit ? startAmqpClient() : startPulsarClient();
  }

  private AutoCloseable startFloatvalve(Messaging messaging) {
    for (String name : names) {
      var consumer = messaging.consumer(name).subscription(SUBSCRIPTION);
      if (deadLetters) {
        consumer.deadLetter(name + ".dead");
      }
      consumer.start(delivery -> handled.countDown());
      Publisher<byte[]> publisher = messaging.publisher(name).open();
      publisher.publish(PAYLOAD);
      publishers.add(publisher);
    }
    return messaging;
  }

  private AutoCloseable startAmqpClient() throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(url);
    Connection connection = factory.newConnection();
    for (String name : names) {
      Channel consumer = connection.createChannel();
      consumer.basicQos(250);
      consumer.basicConsume(
          name,
          false,
          (tag, delivery) -> {
            consumer.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
            handled.countDown();
          },
          tag -> {});
      Channel publisher = connection.createChannel();
      publisher.confirmSelect();
      publisher.basicPublish("", name, true, MessageProperties.MINIMAL_PERSISTENT_BASIC, PAYLOAD);
      publisher.waitForConfirmsOrDie(TimeUnit.SECONDS.toMillis(LIMIT_SECONDS));
      publishers.add(publisher);
    }
    return connection;
  }

  private AutoCloseable startPulsarClient() throws Exception {
    PulsarClient client = PulsarClient.builder().serviceUrl(url).build();
    for (String name : names) {
      client
          .newConsumer()
          .topic(name)
          .subscriptionName(SUBSCRIPTION)
          .subscriptionType(SubscriptionType.Shared)
          .messageListener(
              (consumer, message) -> {
                var unused = consumer.acknowledgeAsync(message);
                handled.countDown();
              })
          .subscribe();
      Producer<byte[]> publisher = client.newProducer().topic(name).create();
      publisher.send(PAYLOAD);
      publishers.add(publisher);
    }
    return client;
  }
}
