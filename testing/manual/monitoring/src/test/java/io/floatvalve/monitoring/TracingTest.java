package io.floatvalve.monitoring;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.opentelemetry.api.common.AttributeKey.longKey;
import static io.opentelemetry.api.common.AttributeKey.stringKey;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Event;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.Publisher;
import io.floatvalve.opentelemetry.TracingInterceptor;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import io.opentelemetry.api.baggage.Baggage;
import io.opentelemetry.api.baggage.propagation.W3CBaggagePropagator;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.ContextPropagators;
import io.opentelemetry.context.propagation.TextMapPropagator;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class TracingTest {
  private static final Duration LIMIT = Duration.ofSeconds(40);
  private static final String ROUTING_KEY = "messaging.rabbitmq.destination.routing_key";

  private final InMemorySpanExporter spans = InMemorySpanExporter.create();
  private final OpenTelemetrySdk telemetry =
      OpenTelemetrySdk.builder()
          .setTracerProvider(
              SdkTracerProvider.builder()
                  .addSpanProcessor(SimpleSpanProcessor.create(spans))
                  .build())
          .setPropagators(
              ContextPropagators.create(
                  TextMapPropagator.composite(
                      W3CTraceContextPropagator.getInstance(), W3CBaggagePropagator.getInstance())))
          .build();
  private final CompletableFuture<Event> discarded = new CompletableFuture<>();
  private final String name = "traced-" + System.nanoTime();

  @AfterEach
  void closeTelemetry() {
    telemetry.close();
  }

  @Test
  @NeedsRabbit
  void firstPublishThatFails_namesBrokerAndRoutingKey(RabbitNode node) {
    try (var messaging = rabbit(node)) {
      messaging
          .exchangePublisher("amq.direct", "nowhere", Codec.text())
          .open()
          .publishAsync("order")
          .join();

      assertThat(span(SpanKind.PRODUCER).getAttributes().asMap())
          .containsEntry(stringKey("error.type"), "no_route")
          .containsEntry(stringKey("messaging.system"), "rabbitmq")
          .containsEntry(stringKey(ROUTING_KEY), "nowhere")
          .containsEntry(stringKey("server.address"), node.host())
          .containsEntry(longKey("server.port"), (long) node.port());
    }
  }

  @Test
  @NeedsRabbit
  void handlerOnRabbitMq_hasBaggageAndRoutingKey(RabbitNode node) {
    try (var messaging = rabbit(node)) {
      messaging.declare(RabbitQueue.classic(name).bind("amq.direct", name + ".eu"));
      assertBaggageArrives(
          messaging.consumer(name),
          messaging.exchangePublisher("amq.direct", "", Codec.bytes()).open(),
          Message.builder(new byte[1]).routingKey(name + ".eu").build());

      assertThat(List.of(span(SpanKind.PRODUCER), span(SpanKind.CONSUMER)))
          .extracting(each -> each.getAttributes().get(stringKey(ROUTING_KEY)))
          .containsOnly(name + ".eu");
    }
  }

  @Test
  @NeedsPulsar
  void handlerOnPulsar_hasBaggageAndSubscription(PulsarNode node) {
    try (var messaging =
        PulsarMessaging.builder()
            .serviceUrl(node.serviceUrl())
            .interceptor(new TracingInterceptor(telemetry))
            .build()) {
      messaging.declareSubscription(name, "billing");
      assertBaggageArrives(
          messaging.consumer(name).subscription("billing"),
          messaging.publisher(name).open(),
          Message.of(new byte[1]));

      assertThat(span(SpanKind.CONSUMER).getAttributes().asMap())
          .containsEntry(stringKey("messaging.system"), "pulsar")
          .containsEntry(stringKey("messaging.destination.subscription.name"), "billing")
          .containsEntry(longKey("server.port"), (long) node.port())
          .doesNotContainKey(stringKey(ROUTING_KEY));
    }
  }

  @Test
  @NeedsRabbit
  void failedHandler_isLoggedWithTheTraceOfItsSpan(RabbitNode node) {
    try (var messaging = rabbit(node);
        var untraced = RabbitMessaging.create(node.uri())) {
      messaging.declare(RabbitQueue.classic(name));
      messaging
          .consumer(name)
          .maxAttempts(1)
          .discardFailed()
          .start(
              delivery -> {
                throw new IOException("caused by the test");
              });
      untraced.publisher(name).open().publish(new byte[1]);

      assertFailureNames(span(SpanKind.CONSUMER));
    }
  }

  @Test
  @NeedsRabbit
  void failureWithoutASpan_isLoggedWithTheTraceOfItsHeader(RabbitNode node) {
    try (var messaging = rabbit(node)) {
      messaging.declare(RabbitQueue.classic(name).singleActiveConsumer());
      messaging
          .consumer(name)
          .maxAttempts(1)
          .discardFailed()
          .orderedBy(
              message -> {
                throw new IllegalStateException("caused by the test");
              })
          .start(delivery -> {});
      messaging.publisher(name).open().publish(new byte[1]);

      assertFailureNames(span(SpanKind.PRODUCER));
    }
  }

  private void assertFailureNames(SpanData span) {
    assertThat(discarded.thenApply(Event::text))
        .succeedsWithin(LIMIT)
        .asString()
        .contains("trace_id=" + span.getTraceId());
  }

  private static void assertBaggageArrives(
      ConsumerBuilder<byte[]> consumer, Publisher<byte[]> publisher, Message message) {
    var tenant = new CompletableFuture<String>();
    consumer.start(delivery -> tenant.complete(Baggage.current().getEntryValue("tenant")));
    Context.root()
        .with(Baggage.builder().put("tenant", "north").build())
        .wrap(() -> publisher.publish(message))
        .run();
    assertThat(tenant).succeedsWithin(LIMIT).isEqualTo("north");
  }

  private RabbitMessaging rabbit(RabbitNode node) {
    return RabbitMessaging.builder()
        .uri(node.uri())
        .interceptor(new TracingInterceptor(telemetry))
        .interceptor(new Interceptor() {})
        .onEvent(
            event -> {
              if (event.type() == Event.Type.DISCARDED) {
                discarded.complete(event);
              }
            })
        .build();
  }

  private SpanData span(SpanKind kind) {
    return eventually()
        .atMost(LIMIT)
        .until(
            () ->
                spans.getFinishedSpanItems().stream()
                    .filter(each -> each.getKind() == kind)
                    .toList(),
            found -> !found.isEmpty())
        .get(0);
  }
}
