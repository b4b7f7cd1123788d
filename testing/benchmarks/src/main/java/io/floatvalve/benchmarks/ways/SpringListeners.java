package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.Threads;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.PlainPulsar;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.spring.FloatvalveListenerContainerFactory;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;
import org.springframework.amqp.rabbit.annotation.EnableRabbit;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.support.converter.JacksonJsonMessageConverter;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.pulsar.annotation.EnablePulsar;
import org.springframework.pulsar.annotation.PulsarListener;
import org.springframework.pulsar.config.ConcurrentPulsarListenerContainerFactory;
import org.springframework.pulsar.config.PulsarListenerContainerFactory;
import org.springframework.pulsar.core.DefaultPulsarConsumerFactory;
import org.springframework.pulsar.listener.PulsarContainerProperties;

/** The runs in which an annotated method of a Spring application receives a backlog of JSON. */
final class SpringListeners {
  private SpringListeners() {}

  @EnableAutoConfiguration
  static class Starter {}

  record OnFloatvalve(Progress progress) {
    @FloatvalveListener(value = "${queue}", subscription = "${subscription}")
    void handle(Order order) {
      progress.countMessage();
    }
  }

  @EnableRabbit
  record OnRabbit(Progress progress) {
    @RabbitListener(queues = "${queue}")
    void handle(Order order) {
      progress.countMessage();
    }
  }

  /** It parses the JSON itself, because Spring converts only on topics with a schema. */
  @EnablePulsar
  record OnPulsar(Progress progress) {
    @PulsarListener(topics = "${queue}", subscriptionName = Broker.SUBSCRIPTION)
    void handle(byte[] json) {
      Objects.requireNonNull(Order.parse(json));
      progress.countMessage();
    }
  }

  static Progress floatvalves(Trial trial) throws Exception {
    return measure(trial, context -> context.register(Starter.class, OnFloatvalve.class));
  }

  static Progress switched(Trial trial) throws Exception {
    return measure(
        trial,
        context -> {
          context.register(Starter.class);
          listenOnRabbit(trial, context, new FloatvalveListenerContainerFactory());
        });
  }

  static Progress springs(Trial trial) throws Exception {
    return measure(
        trial,
        context -> listenOnRabbit(trial, context, new SimpleRabbitListenerContainerFactory()));
  }

  static Progress springsTuned(Trial trial) throws Exception {
    return measure(
        trial,
        context -> {
          if (trial.address.isPulsar()) {
            listenOnPulsar(trial, context);
          } else {
            var factory = new SimpleRabbitListenerContainerFactory();
            factory.setPrefetchCount(Library.PREFETCH);
            factory.setBatchSize(Library.PREFETCH / 4); // It acknowledges that many at once.
            listenOnRabbit(trial, context, factory);
          }
        });
  }

  private static void listenOnRabbit(
      Trial trial,
      AnnotationConfigApplicationContext context,
      SimpleRabbitListenerContainerFactory factory) {
    var connections = new CachingConnectionFactory(URI.create(trial.address.url()));
    factory.setConnectionFactory(connections);
    factory.setMessageConverter(new JacksonJsonMessageConverter());
    factory.setReceiveTimeout(50L); // The container notices only this often that it is stopped.
    context.registerBean(CachingConnectionFactory.class, () -> connections);
    context.registerBean(
        "rabbitListenerContainerFactory",
        SimpleRabbitListenerContainerFactory.class,
        () -> factory);
    context.register(OnRabbit.class);
  }

  /** By default, the container waits 100 ms for more messages than its receive queue holds. */
  private static void listenOnPulsar(Trial trial, AnnotationConfigApplicationContext context)
      throws IOException {
    PulsarClient client = PulsarClient.builder().serviceUrl(trial.address.url()).build();
    PulsarContainerProperties tuned = new PulsarContainerProperties();
    tuned.setSubscriptionType(SubscriptionType.Shared);
    tuned.setMaxNumMessages(Library.PREFETCH / 4);
    tuned.setBatchTimeoutMillis(5);
    var factory =
        new ConcurrentPulsarListenerContainerFactory<>(
            new DefaultPulsarConsumerFactory<byte[]>(
                client,
                List.of(
                    consumer ->
                        consumer.maxAcknowledgmentGroupSize(PlainPulsar.ACKNOWLEDGED_ENTRIES))),
            tuned);
    context.registerBean(PulsarClient.class, () -> client);
    context.registerBean(
        "pulsarListenerContainerFactory", PulsarListenerContainerFactory.class, () -> factory);
    context.register(OnPulsar.class);
  }

  private static Progress measure(
      Trial trial, Threads.TaskFor<AnnotationConfigApplicationContext> beans) throws Exception {
    Progress progress = trial.progress();
    var context = trial.closeLater(new AnnotationConfigApplicationContext());
    Map<String, Object> properties =
        Map.of(
            "floatvalve.uri",
            trial.address.url(),
            "queue",
            trial.queue,
            "subscription",
            trial.address.isPulsar() ? Broker.SUBSCRIPTION : "");
    context
        .getEnvironment()
        .getPropertySources()
        .addFirst(new MapPropertySource("run", properties));
    context.registerBean(Progress.class, () -> progress);
    beans.run(context);
    context.refresh();
    progress.awaitAllMessages();
    return progress;
  }
}
