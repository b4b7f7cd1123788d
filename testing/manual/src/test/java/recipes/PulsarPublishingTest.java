package recipes;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.spring.JsonCodecs;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.junit.jupiter.api.Test;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.amqp.autoconfigure.RabbitAutoConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;

@NeedsPulsar
final class PulsarPublishingTest {
  @Test
  void manyTopics_needFewPublishers_andKeepTheirOrder(PulsarNode node) throws Exception {
    int limit = 2;
    List<String> countries = List.of("de", "fr", "it", "es", "pl");
    List<String> topics = countries.stream().map(each -> "orders-" + each).toList();
    List<Order> sent = new ArrayList<>();
    try (var messaging = PulsarMessaging.create(node.serviceUrl());
        var plain = PulsarClient.builder().serviceUrl(node.serviceUrl()).build()) {
      var codec = JsonCodec.of(Order.class);
      var orders =
          new TopicPublishers<>(
              limit,
              topic -> {
                messaging.declareSubscription(topic, "billing");
                return messaging.publisher(topic, codec).name("orders").open();
              });
      List<CompletableFuture<PublishOutcome>> outcomes = new ArrayList<>();

      for (int i = 0; i < 3_000; i++) {
        var order = new Order(Integer.toString(i), countries.get(i / 200 % countries.size()));
        var outcome = orders.publishAsync("orders-" + order.country(), order);
        outcomes.add(outcome);
        sent.add(order);
      }

      assertThat(outcomes).allMatch(each -> each.join() instanceof PublishOutcome.Confirmed);
      eventually()
          .untilAsserted(
              () ->
                  assertThat(topics)
                      .map(topic -> node.rest().topicStats(topic).size("publishers"))
                      .containsExactly(0, 0, 0, 1, 1));
      for (String country : countries) {
        assertStored(
            plain,
            "orders-" + country,
            sent.stream().filter(each -> each.country().equals(country)).toList());
      }
    }
  }

  @Test
  void evictedPublisher_finishesBeforeItsTopicGetsAnother(PulsarNode node) throws Exception {
    node.rest().createTopic("evicted");
    node.rest().createSubscription("evicted", "billing");
    node.rest().createTopic("evicting");
    var sent = IntStream.range(0, 20).mapToObj(i -> new Order(Integer.toString(i), "de")).toList();
    try (var messaging = PulsarMessaging.create(node.serviceUrl());
        var plain = PulsarClient.builder().serviceUrl(node.serviceUrl()).build()) {
      // With the rate limit, a publisher still has queued messages when it is evicted.
      var orders =
          new TopicPublishers<>(
              1,
              topic ->
                  messaging
                      .publisher(topic, JsonCodec.of(Order.class))
                      .rateLimit(RateLimit.messagesPerSecond(10))
                      .open());

      var outcomes = new ArrayList<CompletableFuture<PublishOutcome>>();
      sent.subList(0, 18).forEach(order -> outcomes.add(orders.publishAsync("evicted", order)));
      outcomes.add(orders.publishAsync("evicting", sent.get(0)));
      sent.subList(18, 20).forEach(order -> outcomes.add(orders.publishAsync("evicted", order)));

      assertThat(outcomes).allMatch(each -> each.join() instanceof PublishOutcome.Confirmed);
      assertStored(plain, "evicted", sent);
    }
  }

  private static void assertStored(PulsarClient plain, String topic, List<Order> orders)
      throws Exception {
    try (var consumer = plain.newConsumer().topic(topic).subscriptionName("billing").subscribe()) {
      for (Order each : orders) {
        assertThat(consumer.receive(1, TimeUnit.MINUTES).getData())
            .asString(StandardCharsets.UTF_8)
            .contains("\"" + each.id() + "\"");
      }
    }
  }

  @EnableAutoConfiguration(exclude = RabbitAutoConfiguration.class)
  static class Archive {
    @Bean
    Publisher<Order> archive(PulsarMessaging messaging, JsonCodecs json) {
      return messaging
          .publisher("archive", json.of(Order.class))
          .configureProducer(producer -> producer.batcherBuilder(BatcherBuilder.DEFAULT))
          .open();
    }
  }

  @Test
  @SuppressWarnings("unchecked") // the only publisher bean takes orders
  void differentKeys_shareBatches_onlyWithTheOtherBatcher(PulsarNode node) {
    List.of("archive", "by-key").forEach(node.rest()::createTopic);
    try (var service =
        SpringApplication.run(Archive.class, "--floatvalve.uri=" + node.serviceUrl())) {
      var messaging = service.getBean(PulsarMessaging.class);

      publishDifferentKeys(service.getBean(Publisher.class));
      publishDifferentKeys(messaging.publisher("by-key", JsonCodec.of(Order.class)).open());
    }

    assertThat(node.rest().internalStats("archive").number("entriesAddedCounter"))
        .isLessThan(1_000);
    assertThat(node.rest().internalStats("by-key").number("entriesAddedCounter")).isEqualTo(1_000);
  }

  private static void publishDifferentKeys(Publisher<Order> publisher) {
    var outcomes =
        IntStream.range(0, 1_000)
            .mapToObj(Integer::toString)
            .map(id -> publisher.publishAsync(new Order(id, "de"), message -> message.key(id)))
            .toList();
    assertThat(outcomes).allMatch(each -> each.join() instanceof PublishOutcome.Confirmed);
  }
}
