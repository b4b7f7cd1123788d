package io.floatvalve.monitoring;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.opentelemetry.api.common.AttributeKey.longKey;
import static org.assertj.core.api.Assertions.assertThat;

import brave.Span;
import brave.handler.MutableSpan;
import brave.handler.SpanHandler;
import brave.propagation.TraceContext;
import io.floatvalve.Codec;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.PublishException;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.micrometer.ObservationInterceptor;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SpanProcessor;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.h2.jdbcx.JdbcDataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.slf4j.MDC;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;

/** Applications with Spring Boot's own configuration of Micrometer Tracing. */
@NeedsRabbit
final class ObservationTest {
  private static final Duration LIMIT = Duration.ofSeconds(40);
  private static final String TRACING = "org.springframework.boot.micrometer.tracing.";
  private static final String BRAVE = TRACING + "brave.autoconfigure.BraveAutoConfiguration";
  private static final String BRIDGE =
      TRACING + "opentelemetry.autoconfigure.OpenTelemetryTracingAutoConfiguration";
  private static final String SDK =
      "org.springframework.boot.opentelemetry.autoconfigure.OpenTelemetrySdkAutoConfiguration";

  @EnableAutoConfiguration
  static class Application {
    final List<Event> events = new CopyOnWriteArrayList<>();

    @EventListener
    void on(Event event) {
      events.add(event);
    }
  }

  static class BraveSpans {
    final List<MutableSpan> ended = new CopyOnWriteArrayList<>();

    /** Depends on {@code messaging}, as one that publishes its spans would. */
    @Bean
    SpanHandler spanHandler(Messaging messaging) {
      return new SpanHandler() {
        @Override
        public boolean end(TraceContext context, MutableSpan span, Cause cause) {
          return ended.add(span);
        }
      };
    }
  }

  static class OpenTelemetrySpans {
    final InMemorySpanExporter ended = InMemorySpanExporter.create();

    @Bean
    SpanProcessor spanProcessor() {
      return SimpleSpanProcessor.create(ended);
    }
  }

  static class OwnInterceptor {
    @Bean
    ObservationInterceptor observations(ObservationRegistry registry) {
      return new ObservationInterceptor(registry);
    }
  }

  private static ConfigurableApplicationContext start(
      String uri, List<String> without, Class<?>... beans) {
    return new SpringApplicationBuilder(Application.class)
        .sources(beans)
        .properties(
            "floatvalve.uri=" + uri,
            "management.tracing.sampling.probability=1",
            "spring.main.banner-mode=off",
            "spring.autoconfigure.exclude=" + String.join(",", without))
        .run();
  }

  private static String rabbit() {
    return RabbitNode.shared().uri();
  }

  private static String declareQueue(Messaging messaging) {
    String queue = "observed-" + System.nanoTime();
    messaging.declare(queue);
    return queue;
  }

  /** Publishes in the observation "request". Returns the trace ID in the handler's MDC. */
  private static String publishAndHandle(ConfigurableApplicationContext context, Message message) {
    Messaging messaging = context.getBean(Messaging.class);
    String queue = declareQueue(messaging);
    var traceId = new CompletableFuture<String>();
    try (var consumer =
            messaging
                .consumer(queue)
                .subscription("billing")
                .start(delivery -> traceId.complete(MDC.get("traceId")));
        var publisher = messaging.publisher(queue).open()) {
      Observation.createNotStarted("request", context.getBean(ObservationRegistry.class))
          .observe(() -> publisher.publish(message));
      assertThat(traceId).as(consumer.toString()).succeedsWithin(LIMIT);
    }
    return traceId.join();
  }

  private static Message order() {
    return Message.builder(new byte[3]).messageId("order-1").build();
  }

  private static List<MutableSpan> awaitSpans(
      ConfigurableApplicationContext context, Span.Kind kind, int count) {
    List<MutableSpan> ended = context.getBean(BraveSpans.class).ended;
    return eventually()
        .pollInterval(Duration.ofMillis(10))
        .atMost(LIMIT)
        .until(
            () -> ended.stream().filter(each -> each.kind() == kind).toList(),
            found -> found.size() == count);
  }

  private static MutableSpan assertOneTrace(ConfigurableApplicationContext context) {
    String traceId = publishAndHandle(context, order());

    MutableSpan publish = awaitSpans(context, Span.Kind.PRODUCER, 1).get(0);
    MutableSpan process = awaitSpans(context, Span.Kind.CONSUMER, 1).get(0);
    assertThat(context.getBean(BraveSpans.class).ended)
        .filteredOn(each -> each.id().equals(publish.parentId()))
        .extracting(MutableSpan::name)
        .containsExactly("request");
    assertThat(process.parentId()).isEqualTo(publish.id());
    assertThat(List.of(publish.traceId(), process.traceId())).containsOnly(traceId);
    assertThat(publish.name()).isEqualTo("publish " + publish.tag("messaging.destination.name"));
    assertThat(process.tags()).containsEntry("messaging.message.id", "order-1");
    return process;
  }

  private static Stream<Map<String, String>> timers(ConfigurableApplicationContext context) {
    MeterRegistry registry = context.getBean(MeterRegistry.class);
    return Stream.of("floatvalve.publish", "floatvalve.process")
        .flatMap(name -> registry.find(name).timers().stream())
        .map(
            timer ->
                timer.getId().getTags().stream()
                    .collect(Collectors.toMap(tag -> tag.getKey(), tag -> tag.getValue())));
  }

  /** An {@code OpenTelemetry} bean exists too, as it does for exporting logs or metrics. */
  @Nested
  @TestInstance(TestInstance.Lifecycle.PER_CLASS)
  final class WithBrave {
    private ConfigurableApplicationContext context;
    private RabbitMessaging messaging;

    @BeforeAll
    void startApplication() {
      context = start(rabbit(), List.of(BRIDGE), BraveSpans.class);
      messaging = context.getBean(RabbitMessaging.class);
    }

    @BeforeEach
    void forgetSpans() {
      context.getBean(BraveSpans.class).ended.clear();
    }

    @AfterAll
    void stopApplication() {
      context.close();
    }

    @Test
    void handler_continuesTheTraceOfThePublisher() {
      assertThat(assertOneTrace(context).tags()).containsEntry("messaging.system", "rabbitmq");
      assertThat(timers(context))
          .isNotEmpty()
          .allSatisfy(
              tags ->
                  assertThat(tags)
                      .containsOnlyKeys(
                          "error",
                          "messaging.system",
                          "messaging.operation.name",
                          "messaging.operation.type"));
    }

    @Test
    void outbox_continuesTheTraceOfTheRequest_inTheRelayAndTheHandler() throws Exception {
      String queue = declareQueue(messaging);
      var database = new JdbcDataSource();
      database.setURL("jdbc:h2:mem:" + queue + ";DB_CLOSE_DELAY=-1");
      Outbox.createTables(database);
      var traceId = new CompletableFuture<String>();
      messaging.consumer(queue).start(delivery -> traceId.complete(MDC.get("traceId")));

      try (Outbox outbox = Outbox.create(database, messaging)) {
        var orders = outbox.open(messaging.publisher(queue, Codec.text()));
        Observation.createNotStarted("request", context.getBean(ObservationRegistry.class))
            .observeChecked(() -> outbox.inTransaction(each -> orders.publish(each, "a")));
        assertThat(traceId).succeedsWithin(LIMIT);
      }

      List<MutableSpan> spans = context.getBean(BraveSpans.class).ended;
      eventually().atMost(LIMIT).until(() -> spans.size() == 4);
      Map<String, String> names =
          spans.stream().collect(Collectors.toMap(MutableSpan::id, MutableSpan::name));
      assertThat(spans).extracting(MutableSpan::traceId).containsOnly(traceId.join());
      assertThat(spans)
          .extracting(each -> names.get(each.parentId()) + " > " + each.name())
          .map(each -> each.replace(" " + queue, ""))
          .containsExactlyInAnyOrder(
              "null > request", "request > create", "create > publish", "create > process");
    }

    @Test
    void traceHeaderOfTheApplication_isKept() {
      String traceId = "1234567890abcdef".repeat(2);
      String header = "00-" + traceId + "-1234567890abcdef-01";

      assertThat(
              publishAndHandle(context, order().toBuilder().header("traceparent", header).build()))
          .isEqualTo(traceId);
      awaitSpans(context, Span.Kind.CONSUMER, 1);
    }

    @Test
    void unreadableTraceHeaders_doNotStopTheMessage() {
      var message = order().toBuilder().header("traceparent", "00--").header("b3", 7).build();

      assertThat(publishAndHandle(context, message)).hasSize(32);
      awaitSpans(context, Span.Kind.CONSUMER, 1);
    }

    @Test
    void eachAttempt_isASpanWithItsError() {
      String queue = declareQueue(messaging);
      messaging
          .consumer(queue)
          .retryDelays(Duration.ofMillis(10))
          .startNonBlocking(
              delivery ->
                  switch (delivery.attempt()) {
                    case 1 -> throw new IllegalStateException("thrown");
                    case 2 -> CompletableFuture.failedFuture(new IOException("failed later"));
                    default -> CompletableFuture.completedFuture(null);
                  });
      messaging.publisher(queue).open().publish(order());

      String publish = awaitSpans(context, Span.Kind.PRODUCER, 1).get(0).id();
      assertThat(awaitSpans(context, Span.Kind.CONSUMER, 3))
          .allMatch(each -> publish.equals(each.parentId()))
          .extracting(
              each ->
                  each.tag("floatvalve.attempt")
                      + Optional.ofNullable(each.error()).map(e -> " " + e.getMessage()).orElse(""))
          .containsExactlyInAnyOrder("1 thrown", "2 failed later", "3");
    }

    @Test
    void failureOfAnUntracedMessage_isLoggedWithItsTrace() {
      String queue = declareQueue(messaging);
      messaging
          .consumer(queue)
          .maxAttempts(1)
          .discardFailed()
          .start(
              each -> {
                throw new IOException("caused by the test");
              });
      try (var untraced = RabbitMessaging.create(rabbit())) {
        untraced.publisher(queue).open().publish(order());
      }

      String trace = "trace_id=" + awaitSpans(context, Span.Kind.CONSUMER, 1).get(0).traceId();
      List<Event> events = context.getBean(Application.class).events;
      eventually()
          .atMost(LIMIT)
          .until(() -> events.stream().anyMatch(e -> e.text().contains(trace)));
    }

    @Test
    void eachMessageOfABatch_staysInItsOwnTrace() {
      String queue = declareQueue(messaging);
      messaging.publisher(queue, Codec.text()).open().publishAll(List.of("a", "b", "c"));
      var mdc = new CompletableFuture<String>();
      messaging.consumer(queue).startBatch(3, LIMIT, batch -> mdc.complete(MDC.get("traceId")));

      assertThat(awaitSpans(context, Span.Kind.CONSUMER, 3))
          .extracting(MutableSpan::parentId)
          .containsExactlyInAnyOrderElementsOf(
              awaitSpans(context, Span.Kind.PRODUCER, 3).stream().map(MutableSpan::id).toList());
      assertThat(mdc).isCompletedWithValue(null);
    }

    @Test
    void returnedMessage_isAnError() {
      messaging.exchangePublisher("amq.direct", "no", Codec.text()).open().publishAsync("a").join();

      MutableSpan publish = awaitSpans(context, Span.Kind.PRODUCER, 1).get(0);
      assertThat(publish.error()).isInstanceOf(PublishException.class);
      assertThat(publish.tag("messaging.rabbitmq.destination.routing_key")).isEqualTo("no");
    }
  }

  @Test
  @NeedsPulsar
  void braveOnPulsar_continuesTheTrace(PulsarNode node) {
    try (var context = start(node.serviceUrl(), List.of(BRIDGE, SDK), BraveSpans.class)) {
      assertThat(assertOneTrace(context).tags())
          .containsEntry("messaging.system", "pulsar")
          .containsEntry("messaging.destination.subscription.name", "billing");
    }
  }

  private static SpanData assertEachSpanOnce(ConfigurableApplicationContext context) {
    String traceId = publishAndHandle(context, order());
    InMemorySpanExporter ended = context.getBean(OpenTelemetrySpans.class).ended;
    eventually().atMost(LIMIT).until(() -> ended.getFinishedSpanItems().size() >= 3);
    context.getBean(Messaging.class).close();

    List<SpanData> spans = ended.getFinishedSpanItems();
    assertThat(spans)
        .allMatch(each -> each.getTraceId().equals(traceId))
        .extracting(each -> each.getName().replaceAll("-\\d+", ""))
        .containsExactlyInAnyOrder("request", "publish observed", "process observed");
    return spans.stream().filter(each -> each.getName().startsWith("process")).findAny().get();
  }

  @Test
  void openTelemetryBridge_getsEachSpanOnce_andNoTimers() {
    try (var context = start(rabbit(), List.of(BRAVE), OpenTelemetrySpans.class)) {
      SpanData process = assertEachSpanOnce(context);

      assertThat(process.getInstrumentationScopeInfo().getName()).isEqualTo("io.floatvalve");
      assertThat(process.getAttributes().get(longKey("floatvalve.attempt"))).isEqualTo(1);
      assertThat(timers(context)).isEmpty();
    }
  }

  @Test
  void interceptorBean_replacesTheSpansOfOpenTelemetry() {
    try (var context =
        start(rabbit(), List.of(BRAVE), OpenTelemetrySpans.class, OwnInterceptor.class)) {
      assertEachSpanOnce(context);

      assertThat(timers(context)).hasSize(2);
    }
  }

  @Test
  void applicationWithoutATracer_getsNoTimers() {
    try (var context = start(rabbit(), List.of(BRAVE, BRIDGE, SDK))) {
      assertThat(publishAndHandle(context, order())).isNull();

      assertThat(context.getBean(MeterRegistry.class).find("request").timer()).isNotNull();
      assertThat(timers(context)).isEmpty();
    }
  }

  @Test
  void failingObservationHandler_affectsNoMessage() {
    var registry = ObservationRegistry.create();
    registry
        .observationConfig()
        .observationHandler(
            new ObservationHandler<>() {
              @Override
              public boolean supportsContext(Observation.Context context) {
                return true;
              }

              @Override
              public void onStart(Observation.Context context) {
                throw new IllegalStateException("caused by the test");
              }
            });
    try (var messaging =
        RabbitMessaging.builder()
            .uri(rabbit())
            .interceptor(new ObservationInterceptor(registry))
            .build()) {
      String queue = declareQueue(messaging);
      var attempt = new CompletableFuture<Integer>();
      messaging.consumer(queue).start(delivery -> attempt.complete(delivery.attempt()));
      messaging.publisher(queue).open().publish(order());

      assertThat(attempt).succeedsWithin(LIMIT).isEqualTo(1);
    }
  }
}
