package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static shop.PlainClient.numbers;

import io.floatvalve.testkit.NeedsRabbit;
import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.tracing.handler.PropagatingReceiverTracingObservationHandler;
import io.micrometer.tracing.otel.bridge.OtelCurrentTraceContext;
import io.micrometer.tracing.otel.bridge.OtelPropagator;
import io.micrometer.tracing.otel.bridge.OtelTracer;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.TracerProvider;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.ContextPropagators;
import io.opentelemetry.sdk.trace.ReadWriteSpan;
import io.opentelemetry.sdk.trace.ReadableSpan;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.SpanProcessor;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the consumer spans of a message. */
@NeedsRabbit
final class SwitchedSpansTest extends SwitchFixture {
  private final List<String> spans = new CopyOnWriteArrayList<>();

  private final class Recorder implements SpanProcessor {
    @Override
    public void onStart(Context parent, ReadWriteSpan span) {
      if (span.getKind() == SpanKind.CONSUMER) {
        spans.add(span.getName());
      }
    }

    @Override
    public boolean isStartRequired() {
      return true;
    }

    @Override
    public void onEnd(ReadableSpan span) {}

    @Override
    public boolean isEndRequired() {
      return false;
    }
  }

  /** The SDK's own class does not load beside the incubator API that Pulsar's client brings. */
  record Telemetry(TracerProvider getTracerProvider, ContextPropagators getPropagators)
      implements OpenTelemetry {}

  @ParameterizedTest
  @CsvSource({
    "false,true,both",
    "true,true,both",
    "true,false,both",
    "true,true,Micrometer",
    "true,false,Micrometer",
    "true,true,OpenTelemetry"
  })
  void eachMessage_hasOneConsumerSpan(boolean switched, boolean springObserves, String tracers)
      throws Exception {
    var telemetry =
        new Telemetry(
            SdkTracerProvider.builder().addSpanProcessor(new Recorder()).build(),
            ContextPropagators.noop());
    var registry = ObservationRegistry.create();
    registry
        .observationConfig()
        .observationHandler(new DefaultMeterObservationHandler(new SimpleMeterRegistry()));
    var service = service(switched).withBean(ObservationRegistry.class, () -> registry);
    if (!tracers.equals("Micrometer")) {
      service.withBean(OpenTelemetry.class, () -> telemetry);
    }
    if (!tracers.equals("OpenTelemetry")) {
      var tracer =
          new OtelTracer(telemetry.getTracer("shop"), new OtelCurrentTraceContext(), event -> {});
      var propagator = new OtelPropagator(telemetry.getPropagators(), telemetry.getTracer("shop"));
      registry
          .observationConfig()
          .observationHandler(
              new PropagatingReceiverTracingObservationHandler<>(tracer, propagator));
      service
          .withBean(OtelTracer.class, () -> tracer)
          .withBean(OtelPropagator.class, () -> propagator);
    }
    client.send(queue, numbers(3));
    service
        .customize(container -> container.setObservationEnabled(springObserves))
        .start(queue, calls::add);

    awaitCalls(3);
    assertThat(spans).hasSize(3);
  }
}
