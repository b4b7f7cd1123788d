package io.floatvalve.opentelemetry;

import static io.opentelemetry.api.common.AttributeKey.longKey;
import static io.opentelemetry.api.common.AttributeKey.stringKey;

import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.OutboxInterceptor;
import io.floatvalve.PublishOutcome;
import io.floatvalve.internal.base.TracedDelivery;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.common.AttributesBuilder;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.context.propagation.TextMapPropagator;
import java.net.InetSocketAddress;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Creates a span for each publish and each handler, and links them through message headers.
 *
 * <p>The spans follow the <a
 * href="https://opentelemetry.io/docs/specs/semconv/messaging/messaging-spans/">semantic
 * conventions for messaging</a>. The span of a publish ends with the outcome. The span of a handler
 * is the current span while the handler runs, and the baggage of the message is the current
 * baggage. The propagator determines the names of the headers, such as {@code traceparent}. If a
 * message already has these headers, they are not changed.
 *
 * <p>Besides the operation, the destination and the message ID, a span has {@code
 * messaging.system}, and {@code server.address} and {@code server.port} of the first configured
 * address, which in a cluster may not be the node in use. On RabbitMQ, it has {@code
 * messaging.rabbitmq.destination.routing_key}, unless that is empty. A consumer on Pulsar adds
 * {@code messaging.destination.subscription.name}.
 */
public final class TracingInterceptor implements OutboxInterceptor {
  private static final TextMapGetter<Map<String, Object>> HEADERS =
      new TextMapGetter<>() {
        @Override
        public Iterable<String> keys(Map<String, Object> headers) {
          return headers.keySet();
        }

        @Override
        public @Nullable String get(@Nullable Map<String, Object> headers, String name) {
          return headers != null && headers.get(name) instanceof String text ? text : null;
        }
      };

  // Those of each span. A key that is given as a string is created and hashed at each call.
  private static final AttributeKey<String> NAME = stringKey("messaging.operation.name");
  private static final AttributeKey<String> TYPE = stringKey("messaging.operation.type");
  private static final AttributeKey<String> DESTINATION = stringKey("messaging.destination.name");
  private static final AttributeKey<Long> SIZE = longKey("messaging.message.body.size");

  private final Tracer tracer;
  private final TextMapPropagator propagator;
  private final @Nullable Endpoint endpoint;
  private final Attributes ofEndpoint;

  /**
   * The attribute {@code messaging.system} if a wrapper has not passed on {@link #forEndpoint}. It
   * is unknown before the first confirm or delivery.
   */
  private volatile @Nullable String system;

  /** Creates an interceptor. Pass it to the builder of a {@code Messaging}. */
  public TracingInterceptor(OpenTelemetry telemetry) {
    this(
        telemetry.getTracer("io.floatvalve"),
        telemetry.getPropagators().getTextMapPropagator(),
        null);
  }

  private TracingInterceptor(
      Tracer tracer, TextMapPropagator propagator, @Nullable Endpoint endpoint) {
    this.tracer = tracer;
    this.propagator = propagator;
    this.endpoint = endpoint;
    this.ofEndpoint = endpoint == null ? Attributes.empty() : attributes(endpoint);
  }

  /**
   * Returns an interceptor that also records the broker and the other attributes of this endpoint.
   */
  @Override
  public Interceptor forEndpoint(Endpoint endpoint) {
    return new TracingInterceptor(tracer, propagator, endpoint);
  }

  private static Attributes attributes(Endpoint endpoint) {
    AttributesBuilder all = Attributes.builder().put("messaging.system", endpoint.system());
    InetSocketAddress server = endpoint.server();
    if (server != null) {
      all.put("server.address", server.getHostString()).put("server.port", server.getPort());
    }
    String subscription = endpoint.subscription();
    if (subscription != null) {
      all.put("messaging.destination.subscription.name", subscription);
    }
    return all.build();
  }

  /** Publishes the message within a span that ends with the outcome, and adds the trace headers. */
  @Override
  public CompletableFuture<PublishOutcome> publish(
      String destination,
      Message message,
      Function<Message, CompletableFuture<PublishOutcome>> next) {
    SpanBuilder builder = span("publish", "send", SpanKind.PRODUCER, destination, message);
    SpanContext carried = Span.fromContext(extract(message, Context.root())).getSpanContext();
    if (carried.isValid()) {
      builder.addLink(carried);
    }
    Span span = builder.startSpan();
    Context context = Context.current().with(span);
    Message traced = carried.isValid() ? message : inject(message, context);
    CompletableFuture<PublishOutcome> outcome;
    try {
      outcome = context.wrapSupplier(() -> next.apply(traced)).get();
    } catch (Throwable e) {
      recordError(span, e);
      span.end();
      throw e;
    }
    // Return the original future, not the result of whenComplete. Otherwise the callbacks of the
    // application would run in another order.
    var unused =
        outcome.whenComplete(
            (done, error) -> {
              if (error != null) {
                recordError(span, error);
              } else {
                recordOutcome(span, done);
              }
              span.end();
            });
    return outcome;
  }

  /**
   * Creates a span for the call of an outbox, and adds its trace headers.
   *
   * @since 0.11.0
   */
  @Override
  public Message store(String destination, Message message) {
    SpanBuilder builder = span("create", "create", SpanKind.PRODUCER, destination, message);
    SpanContext carried = Span.fromContext(extract(message, Context.root())).getSpanContext();
    if (carried.isValid()) {
      builder.addLink(carried);
    }
    Span span = builder.startSpan();
    span.end();
    return carried.isValid() ? message : inject(message, Context.current().with(span));
  }

  /**
   * Publishes the message within a span that continues the trace in its headers.
   *
   * @since 0.11.0
   */
  @Override
  public CompletableFuture<PublishOutcome> relay(
      String destination,
      Message message,
      Function<Message, CompletableFuture<PublishOutcome>> next) {
    return extract(message, Context.root())
        .wrapSupplier(() -> publish(destination, message, next))
        .get();
  }

  private void recordOutcome(Span span, PublishOutcome outcome) {
    if (endpoint == null && outcome instanceof PublishOutcome.Confirmed confirmed) {
      system = confirmed.messageId() == null ? "rabbitmq" : "pulsar";
    } else if (outcome instanceof PublishOutcome.Unconfirmed failed) {
      span.setStatus(StatusCode.ERROR, failed.detail());
      span.setAttribute("error.type", failed.reason().name().toLowerCase(Locale.ROOT));
    }
    setSystemAttribute(span);
  }

  /** Runs the handler within a span that continues the trace in the headers of the message. */
  @Override
  public CompletionStage<?> handle(
      String source, Delivery<?> delivery, Callable<CompletionStage<?>> next) throws Exception {
    if (delivery instanceof TracedDelivery traced && traced.isTracedByHandler()) {
      return next.call();
    }
    Message message = delivery.message();
    SpanBuilder builder = span("process", "process", SpanKind.CONSUMER, source, message);
    SpanContext carried = Span.fromContext(extract(message, Context.root())).getSpanContext();
    if (carried.isValid()) {
      builder.addLink(carried);
    }
    Context parent = extract(message, Context.current());
    Span span = builder.setParent(parent).startSpan();
    if (delivery instanceof TracedDelivery traced && span.getSpanContext().isValid()) {
      traced.setTraceId(span.getSpanContext().getTraceId());
    }
    span.setAttribute("floatvalve.attempt", (long) delivery.attempt());
    if (endpoint == null) {
      String type = delivery.unwrap(Object.class).getClass().getName();
      system = type.startsWith("org.apache.pulsar") ? "pulsar" : "rabbitmq";
      setSystemAttribute(span);
    }
    CompletionStage<?> stage;
    try {
      stage = parent.with(span).wrap(next).call();
    } catch (Throwable e) {
      recordError(span, e);
      span.end();
      throw e;
    }
    // Return the original stage, not the result of whenComplete. If getMessage() of the exception
    // throws, the result of whenComplete never completes.
    var unused =
        stage.handle(
            (done, error) -> {
              if (error != null) {
                recordError(span, error);
              }
              span.end();
              return null;
            });
    return stage;
  }

  private SpanBuilder span(
      String name, String type, SpanKind kind, String destination, Message message) {
    SpanBuilder builder =
        tracer
            .spanBuilder(name + " " + destination)
            .setSpanKind(kind)
            .setAllAttributes(ofEndpoint)
            .setAttribute(NAME, name)
            .setAttribute(TYPE, type)
            .setAttribute(DESTINATION, destination)
            .setAttribute(SIZE, (long) message.payload().length);
    String routingKey = endpoint == null ? null : endpoint.routingKey(message);
    if (routingKey != null && !routingKey.isEmpty()) {
      builder.setAttribute("messaging.rabbitmq.destination.routing_key", routingKey);
    }
    String id = message.messageId();
    if (id != null) {
      builder.setAttribute("messaging.message.id", id);
    }
    String conversation = message.correlationId();
    if (conversation != null) {
      builder.setAttribute("messaging.message.conversation_id", conversation);
    }
    return builder;
  }

  private void setSystemAttribute(Span span) {
    String known = system;
    if (known != null) {
      span.setAttribute("messaging.system", known);
    }
  }

  private static void recordError(Span span, Throwable error) {
    try {
      span.recordException(error);
    } catch (RuntimeException | Error e) { // from getMessage(), which is code of the application
      span.recordException(e);
    }
    span.setStatus(StatusCode.ERROR);
    span.setAttribute("error.type", error.getClass().getName());
  }

  private Context extract(Message message, Context parent) {
    return propagator.extract(parent, message.headers(), HEADERS);
  }

  private Message inject(Message message, Context context) {
    Message.Builder copy = message.toBuilder();
    propagator.inject(
        context,
        copy,
        (builder, name, value) -> {
          if (builder != null && !value.isEmpty()) {
            builder.header(name, value);
          }
        });
    return copy.build();
  }
}
