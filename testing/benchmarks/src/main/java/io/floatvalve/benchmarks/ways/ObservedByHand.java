package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Progress;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapPropagator;
import java.net.URI;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.TypedMessageBuilder;

/** Publishes with Pulsar's client, and records a timer and the same span as Floatvalve. */
final class ObservedByHand {
  private ObservedByHand() {}

  static Progress publish(Trial trial) throws Exception {
    Producer<byte[]> producer =
        trial
            .closeWithoutWaiting(PulsarClient.builder().serviceUrl(trial.address.url()).build())
            .newProducer()
            .topic(trial.queue)
            .blockIfQueueFull(true)
            .sendTimeout(0, TimeUnit.SECONDS)
            .create();
    OpenTelemetry telemetry = trial.telemetry();
    Tracer tracer = telemetry.getTracer("benchmark");
    TextMapPropagator propagator = telemetry.getPropagators().getTextMapPropagator();
    MeterRegistry registry = new SimpleMeterRegistry();
    Timer latency = Timer.builder("publish").publishPercentileHistogram().register(registry);
    Attributes attributes = attributes(trial);
    String name = "publish " + trial.queue;
    byte[] payload = new byte[trial.bytes];

    Progress progress = trial.progress();
    for (int i = 0; i < trial.messages; i++) {
      Span span =
          tracer
              .spanBuilder(name)
              .setSpanKind(SpanKind.PRODUCER)
              .setAllAttributes(attributes)
              .setAttribute("messaging.message.body.size", (long) payload.length)
              .startSpan();
      TypedMessageBuilder<byte[]> message = producer.newMessage().value(payload);
      propagator.inject(
          Context.current().with(span),
          message,
          (carrier, key, value) -> Objects.requireNonNull(carrier).property(key, value));
      Timer.Sample sample = Timer.start(registry);
      var unused =
          message
              .sendAsync()
              .whenComplete(
                  (id, failure) -> {
                    sample.stop(latency);
                    if (failure == null) {
                      progress.countMessage();
                    } else {
                      span.setStatus(StatusCode.ERROR);
                    }
                    span.end();
                  });
    }
    progress.awaitAllMessages();
    return progress;
  }

  private static Attributes attributes(Trial trial) {
    URI server = URI.create(trial.address.url());
    return Attributes.builder()
        .put("messaging.system", "pulsar")
        .put("server.address", server.getHost())
        .put("server.port", server.getPort())
        .put("messaging.operation.name", "publish")
        .put("messaging.operation.type", "send")
        .put("messaging.destination.name", trial.queue)
        .build();
  }
}
