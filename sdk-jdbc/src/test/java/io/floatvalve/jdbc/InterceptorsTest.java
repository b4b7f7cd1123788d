package io.floatvalve.jdbc;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.opentelemetry.TracingInterceptor;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.context.Scope;
import io.opentelemetry.sdk.testing.junit5.OpenTelemetryExtension;
import io.opentelemetry.sdk.trace.data.SpanData;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

@NeedsRabbit
final class InterceptorsTest {
  @RegisterExtension
  static final OpenTelemetryExtension TELEMETRY = OpenTelemetryExtension.create();

  /** The driver of MySQL adds the spans of other tests. */
  private static List<SpanData> ownSpans() {
    return TELEMETRY.getSpans().stream()
        .filter(span -> span.getInstrumentationScopeInfo().getName().equals("io.floatvalve"))
        .toList();
  }

  @Test
  @SuppressWarnings("try") // a scope is only opened and closed
  void contextOfTheCall_reachesTheConsumer_inOneTraceThroughTheRelay(RabbitNode node)
      throws Exception {
    List<Thread> callers = new CopyOnWriteArrayList<>();
    Interceptor addsTenant =
        new Interceptor() {
          @Override
          public CompletableFuture<PublishOutcome> publish(
              String destination,
              Message message,
              Function<Message, CompletableFuture<PublishOutcome>> next) {
            callers.add(Thread.currentThread());
            return next.apply(message.toBuilder().header("tenant", "acme").build());
          }
        };
    try (TestDatabase database = TestDatabase.withTables(null);
        RabbitMessaging messaging =
            RabbitMessaging.builder()
                .uri(node.uri())
                .interceptor(new TracingInterceptor(TELEMETRY.getOpenTelemetry()))
                .interceptor(addsTenant)
                .build()) {
      String queue = database.name;
      messaging.declare(queue);
      Outbox outbox = Outbox.create(database.pool, messaging);
      var events = outbox.open(messaging.publisher(queue, Codec.text()));
      CompletableFuture<Message> received = new CompletableFuture<>();
      var unused =
          messaging.consumer(queue).start(delivery -> received.complete(delivery.message()));

      Span request =
          TELEMETRY.getOpenTelemetry().getTracer("test").spanBuilder("request").startSpan();
      try (Scope scope = request.makeCurrent()) {
        outbox.inTransaction(connection -> events.publish("a"));
      }

      assertThat(received.get().headers()).containsEntry("tenant", "acme");
      assertThat(callers).containsExactly(Thread.currentThread());
      eventually().untilAsserted(() -> assertThat(ownSpans()).hasSize(3));
      assertThat(ownSpans())
          .allMatch(span -> span.getTraceId().equals(request.getSpanContext().getTraceId()))
          .extracting(SpanData::getName)
          .containsExactlyInAnyOrder("create " + queue, "publish " + queue, "process " + queue);
    }
  }
}
