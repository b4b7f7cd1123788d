package io.floatvalve.benchmarks.threads;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;

/** Floatvalve with its defaults, in the version that is on the class path. */
final class FloatvalveClient implements Client {
  private final Messaging messaging;
  private final String queue;
  private final Publisher<byte[]> publisher;

  FloatvalveClient(Address broker, String queue) {
    this.messaging = broker.connect();
    this.queue = queue;
    if (messaging instanceof RabbitMessaging rabbit) {
      rabbit.declare(RabbitQueue.classic(queue));
    }
    publisher = messaging.publisher(queue).open();
  }

  @Override
  public void publish(byte[] payload) {
    publisher.publish(payload);
  }

  @Override
  public void publishAsync(byte[] payload, Runnable callback) {
    var unused = publisher.publishAsync(payload).thenRun(callback);
  }

  @Override
  public void consume(Runnable handler) {
    ConsumerBuilder<byte[]> consumer =
        messaging instanceof PulsarMessaging pulsar
            ? pulsar.consumer(queue).subscription(Broker.SUBSCRIPTION)
            : messaging.consumer(queue);
    consumer.start(delivery -> handler.run());
  }

  @Override
  public Call openRequester() {
    RabbitMessaging rabbit = (RabbitMessaging) messaging;
    rabbit.consumer(queue).startReplying(Codec.bytes(), request -> request.value());
    return rabbit.requester(queue, Codec.bytes(), Codec.bytes()).open()::request;
  }

  @Override
  public void close() {
    messaging.close();
  }
}
