package io.floatvalve.micrometer;

import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.OutboxInterceptor;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.internal.base.TracedDelivery;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.Kind;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import java.net.InetSocketAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.MDC;

/**
 * Creates a Micrometer observation for each publish and each handler. With Micrometer Tracing, they
 * become spans, which the headers of the messages connect.
 *
 * <p>The observation {@code floatvalve.publish} ends with the outcome. The observation {@code
 * floatvalve.process} is the current one while the handler runs. The tracer determines the names of
 * the headers. If a message already has such a header, it is not changed.
 *
 * <p>Only the kind of broker and the operation are keys of low cardinality. So the number of timers
 * does not grow with the number of queues or topics.
 */
@SuppressWarnings("try") // a scope is only opened and closed
public final class ObservationInterceptor implements OutboxInterceptor {
  private static final Logger LOG = LoggerFactory.getLogger(ObservationInterceptor.class);

  /** The key under which Micrometer Tracing puts the trace into the logging context. */
  private static final String TRACE_ID = "traceId";

  private final ObservationRegistry registry;
  private final @Nullable Endpoint endpoint;
  private final AtomicBoolean warned = new AtomicBoolean();

  /** Creates an interceptor. Pass it to the builder of a {@code Messaging}. */
  public ObservationInterceptor(ObservationRegistry registry) {
    this(Objects.requireNonNull(registry, "registry"), null);
  }

  private ObservationInterceptor(ObservationRegistry registry, @Nullable Endpoint endpoint) {
    this.registry = registry;
    this.endpoint = endpoint;
  }

  /**
   * Returns an interceptor that also records the broker and the other attributes of this endpoint.
   */
  @Override
  public Interceptor forEndpoint(Endpoint endpoint) {
    return new ObservationInterceptor(registry, endpoint);
  }

  /**
   * Publishes the message within an observation that ends with the outcome, and adds the trace
   * headers.
   */
  @Override
  public CompletableFuture<PublishOutcome> publish(
      String destination,
      Message message,
      Function<Message, CompletableFuture<PublishOutcome>> next) {
    Map<String, String> headers = new LinkedHashMap<>();
    Observation observation =
        start(create("publish", "send", sending(headers), destination, message));
    return observe(observation, () -> next.apply(withMissingHeaders(message, headers)));
  }

  /**
   * Creates the observation {@code floatvalve.create} for the call of an outbox, and adds its trace
   * headers.
   *
   * @since 0.11.0
   */
  @Override
  public Message store(String destination, Message message) {
    Map<String, String> headers = new LinkedHashMap<>();
    stop(start(create("create", "create", sending(headers), destination, message)), null);
    return withMissingHeaders(message, headers);
  }

  /**
   * Publishes the message within an observation that continues the trace in its headers.
   *
   * @since 0.11.0
   */
  @Override
  public CompletableFuture<PublishOutcome> relay(
      String destination,
      Message message,
      Function<Message, CompletableFuture<PublishOutcome>> next) {
    // Only this kind of context takes its parent from headers.
    ReceiverContext<Message> context =
        new ReceiverContext<>(ObservationInterceptor::textHeader, Kind.PRODUCER);
    context.setCarrier(message);
    context.setRemoteServiceName(system());
    Observation observation = start(create("publish", "send", context, destination, message));
    return observe(observation, () -> next.apply(message));
  }

  private SenderContext<Map<String, String>> sending(Map<String, String> headers) {
    SenderContext<Map<String, String>> context =
        new SenderContext<>((carrier, name, value) -> headers.put(name, value), Kind.PRODUCER);
    context.setCarrier(headers);
    context.setRemoteServiceName(system());
    return context;
  }

  private CompletableFuture<PublishOutcome> observe(
      Observation observation, Supplier<CompletableFuture<PublishOutcome>> publish) {
    CompletableFuture<PublishOutcome> outcome;
    try (var unused = observation.openScope()) {
      outcome = publish.get();
    } catch (Throwable e) {
      stop(observation, e);
      throw e;
    }
    // With the result of whenComplete, the application's callbacks would run in another order.
    var unused =
        outcome.whenComplete(
            (done, error) ->
                stop(
                    observation,
                    done instanceof PublishOutcome.Unconfirmed failed
                        ? new PublishException(List.of(failed))
                        : error));
    return outcome;
  }

  private static Message withMissingHeaders(Message message, Map<String, String> headers) {
    headers.keySet().removeAll(message.headers().keySet());
    headers.values().removeIf(value -> value == null || value.isEmpty());
    return headers.isEmpty() ? message : message.toBuilder().headers(headers).build();
  }

  /**
   * Runs the handler within an observation that continues the trace in the headers of the message.
   */
  @Override
  public CompletionStage<?> handle(
      String source, Delivery<?> delivery, Callable<CompletionStage<?>> next) throws Exception {
    if (delivery instanceof TracedDelivery traced && traced.isTracedByHandler()) {
      return next.call();
    }
    Message message = delivery.message();
    ReceiverContext<Message> context =
        new ReceiverContext<>(ObservationInterceptor::textHeader, Kind.CONSUMER);
    context.setCarrier(message);
    context.setRemoteServiceName(system());
    Observation observation =
        start(
            create("process", "process", context, source, message)
                .highCardinalityKeyValue("floatvalve.attempt", String.valueOf(delivery.attempt())));
    CompletionStage<?> stage;
    try (var unused = observation.openScope()) {
      String traceId = MDC.get(TRACE_ID);
      if (traceId != null && delivery instanceof TracedDelivery traced) {
        traced.setTraceId(traceId);
      }
      stage = next.call();
    } catch (Throwable e) {
      stop(observation, e);
      throw e;
    }
    // Not whenComplete: it calls getMessage() of the exception, which may throw.
    var unused =
        stage.handle(
            (done, error) -> {
              stop(observation, error);
              return null;
            });
    return stage;
  }

  private static @Nullable String textHeader(Message message, String name) {
    return message.headers().get(name) instanceof String text ? text : null;
  }

  private String system() {
    return endpoint == null ? "unknown" : endpoint.system();
  }

  private Observation create(
      String name, String type, Observation.Context context, String destination, Message message) {
    Observation observation =
        Observation.createNotStarted("floatvalve." + name, () -> context, registry)
            .contextualName(name + " " + destination)
            .lowCardinalityKeyValue("messaging.system", system())
            .lowCardinalityKeyValue("messaging.operation.name", name)
            .lowCardinalityKeyValue("messaging.operation.type", type);
    describe(observation, "messaging.destination.name", destination);
    describe(observation, "messaging.message.body.size", message.payload().length);
    describe(observation, "messaging.message.id", message.messageId());
    describe(observation, "messaging.message.conversation_id", message.correlationId());
    if (endpoint != null) {
      describe(
          observation, "messaging.rabbitmq.destination.routing_key", endpoint.routingKey(message));
      describe(observation, "messaging.destination.subscription.name", endpoint.subscription());
      InetSocketAddress server = endpoint.server();
      if (server != null) {
        describe(observation, "server.address", server.getHostString());
        describe(observation, "server.port", server.getPort());
      }
    }
    return observation;
  }

  private static void describe(Observation observation, String key, @Nullable Object value) {
    String text = Objects.toString(value, "");
    if (!text.isEmpty()) {
      observation.highCardinalityKeyValue(key, text);
    }
  }

  /** A header that the tracer cannot read must not keep a message from its handler. */
  private Observation start(Observation observation) {
    try {
      return observation.start();
    } catch (RuntimeException e) {
      warnOnce(e);
      return Observation.NOOP;
    }
  }

  private void stop(Observation observation, @Nullable Throwable error) {
    try {
      try {
        if (error != null) {
          Throwable cause = error instanceof CompletionException ? error.getCause() : null;
          observation.error(cause == null ? error : cause);
        }
      } finally {
        observation.stop();
      }
    } catch (RuntimeException | Error e) { // also from getMessage(), which is application code
      warnOnce(e);
    }
  }

  private void warnOnce(Throwable failure) {
    if (!warned.getAndSet(true)) {
      LOG.warn(
          "A handler of the ObservationRegistry has failed, so a span or timer may be missing."
              + " Messages are not affected. This is logged once for each publisher or consumer.",
          failure);
    }
  }
}
