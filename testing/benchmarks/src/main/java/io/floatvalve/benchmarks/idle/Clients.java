package io.floatvalve.benchmarks.idle;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;

/** A consumer and a publisher for each of some queues or topics, with one of the libraries. */
final class Clients {
  static final String FLOATVALVE = "Floatvalve";
  static final String PLAIN = "plain";

  private static final String SUBSCRIPTION = "benchmark";
  private static final int LIMIT_SECONDS = 120;
  private static final byte[] PAYLOAD = new byte[100];

  private interface Sender {
    void sendAndAwaitConfirm() throws Exception;
  }

  private final String url;
  private final boolean deadLetters;
  private final List<String> names;
  private final List<Sender> senders = new ArrayList<>();
  private final Semaphore handled = new Semaphore(0);
  private final AtomicInteger published = new AtomicInteger();

  Clients(String url, boolean deadLetters, List<String> names) {
    this.url = url;
    this.deadLetters = deadLetters;
    this.names = names;
  }

  int count() {
    return names.size();
  }

  /** Publishes to the queue or topic with this index, and waits for the confirm. */
  void publish(int index) throws Exception {
    senders.get(index).sendAndAwaitConfirm();
    published.incrementAndGet();
  }

  void awaitHandled() throws InterruptedException {
    if (!handled.tryAcquire(published.getAndSet(0), LIMIT_SECONDS, TimeUnit.SECONDS)) {
      throw new IllegalStateException("some messages were not handled");
    }
  }

  private void addAndUse(Sender sender) throws Exception {
    senders.add(sender);
    publish(senders.size() - 1);
  }

  /** Starts one after the other, with a first message for each. Returns their connection. */
  AutoCloseable start(String library) throws Exception {
    boolean rabbit = url.startsWith("amqp");
    if (library.equals(FLOATVALVE)) {
      return startFloatvalve(rabbit ? RabbitMessaging.create(url) : PulsarMessaging.create(url));
    }
    return rabbit ? startAmqpClient() : startPulsarClient();
  }

  private AutoCloseable startFloatvalve(Messaging messaging) throws Exception {
    for (String name : names) {
      var consumer = messaging.consumer(name).subscription(SUBSCRIPTION);
      if (deadLetters) {
        consumer.deadLetter(name + ".dead");
      }
      consumer.start(delivery -> handled.release());
      Publisher<byte[]> publisher = messaging.publisher(name).open();
      addAndUse(() -> publisher.publish(PAYLOAD));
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
            handled.release();
          },
          tag -> {});
      Channel publisher = connection.createChannel();
      publisher.confirmSelect();
      addAndUse(
          () -> {
            publisher.basicPublish(
                "", name, true, MessageProperties.MINIMAL_PERSISTENT_BASIC, PAYLOAD);
            publisher.waitForConfirmsOrDie(TimeUnit.SECONDS.toMillis(LIMIT_SECONDS));
          });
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
                handled.release();
              })
          .subscribe();
      Producer<byte[]> publisher = client.newProducer().topic(name).create();
      addAndUse(() -> publisher.send(PAYLOAD));
    }
    return client;
  }
}
