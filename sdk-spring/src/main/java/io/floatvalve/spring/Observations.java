package io.floatvalve.spring;

import static org.springframework.beans.factory.BeanFactoryUtils.beanNamesForTypeIncludingAncestors;

import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.OutboxInterceptor;
import io.floatvalve.PublishOutcome;
import io.floatvalve.micrometer.ObservationInterceptor;
import io.micrometer.observation.ObservationRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ClassUtils;

/**
 * Adds an interceptor that creates a Micrometer observation for each publish and each call of a
 * handler, so that they appear in traces. It does so only if the application has a Micrometer
 * tracer that would not get these spans otherwise. An {@code ObservationRegistry} alone is not
 * enough, because every application with Actuator has one.
 *
 * <p>The interceptor does nothing until all singletons exist. The tracer and the registry can
 * depend on beans that publish, so a {@code Messaging} must not depend on them.
 */
final class Observations implements SmartInitializingSingleton {
  /** Spring Boot can have a {@code Tracer} that does nothing, but then it has no propagator. */
  private static final String PROPAGATOR = "io.micrometer.tracing.propagation.Propagator";

  private static final String TRACER = "io.micrometer.tracing.Tracer";
  private static final String BRIDGE = "io.micrometer.tracing.otel.bridge.OtelTracer";
  private static final String OWN_SPANS = "io.floatvalve.opentelemetry.TracingInterceptor";
  private static final String OWN_OBSERVATIONS = "io.floatvalve.micrometer.ObservationInterceptor";
  private static final Interceptor NONE = new Interceptor() {};

  private final ApplicationContext context;
  private volatile @Nullable Interceptor observer;

  Observations(ApplicationContext context) {
    this.context = context;
  }

  /**
   * Adds the interceptor if it may be needed. It runs before those of the application, so that they
   * see its span. It runs after that of OpenTelemetry, because the last one sets the trace ID of a
   * failure, and an {@code OpenTelemetry} bean beside another tracer often exports no spans.
   */
  List<Interceptor> addTo(List<Interceptor> others) {
    List<Interceptor> all = new ArrayList<>(others);
    if (isWanted()) {
      int ownSpans =
          all.stream().map(each -> each.getClass().getName()).toList().indexOf(OWN_SPANS);
      all.add(ownSpans + 1, new Deferred(null));
    }
    return List.copyOf(all);
  }

  private boolean isWanted() {
    return hasBean(PROPAGATOR) && !hasBean(OWN_OBSERVATIONS);
  }

  @Override
  public void afterSingletonsInstantiated() {
    if (isWanted() && !(hasBean(OWN_SPANS) && tracesWithOpenTelemetry())) {
      observer = Micrometer.interceptor(context);
    }
  }

  private boolean tracesWithOpenTelemetry() {
    return load(BRIDGE).stream().anyMatch(bridge -> beans(TRACER).anyMatch(bridge::isInstance));
  }

  private Stream<?> beans(String type) {
    return load(type).stream().flatMap(each -> context.getBeanProvider(each).stream());
  }

  /** Creates no bean. */
  private boolean hasBean(String type) {
    return load(type).stream()
        .anyMatch(
            each -> beanNamesForTypeIncludingAncestors(context, each, true, false).length > 0);
  }

  private Optional<Class<?>> load(String type) {
    ClassLoader loader = context.getClassLoader();
    return ClassUtils.isPresent(type, loader)
        ? Optional.of(ClassUtils.resolveClassName(type, loader))
        : Optional.empty();
  }

  /** A separate class, so that {@link Observations} loads without Micrometer. */
  private static final class Micrometer {
    static @Nullable Interceptor interceptor(ApplicationContext context) {
      ObservationRegistry registry =
          context.getBeanProvider(ObservationRegistry.class).getIfUnique();
      return registry == null ? null : new ObservationInterceptor(registry);
    }
  }

  private final class Deferred implements OutboxInterceptor {
    private final @Nullable Endpoint endpoint;
    private volatile Interceptor target = NONE;

    Deferred(@Nullable Endpoint endpoint) {
      this.endpoint = endpoint;
    }

    @Override
    public Interceptor forEndpoint(Endpoint endpoint) {
      return new Deferred(endpoint);
    }

    private Interceptor target() {
      Interceptor known = observer;
      if (known != null && target == NONE) {
        target = endpoint == null ? known : known.forEndpoint(endpoint);
      }
      return target;
    }

    @Override
    public CompletableFuture<PublishOutcome> publish(
        String destination,
        Message message,
        Function<Message, CompletableFuture<PublishOutcome>> next) {
      return target().publish(destination, message, next);
    }

    @Override
    public Message store(String destination, Message message) {
      return target() instanceof OutboxInterceptor it ? it.store(destination, message) : message;
    }

    @Override
    public CompletableFuture<PublishOutcome> relay(
        String destination,
        Message message,
        Function<Message, CompletableFuture<PublishOutcome>> next) {
      return target() instanceof OutboxInterceptor it
          ? it.relay(destination, message, next)
          : next.apply(message);
    }

    @Override
    public CompletionStage<?> handle(
        String source, Delivery<?> delivery, Callable<CompletionStage<?>> next) throws Exception {
      return target().handle(source, delivery, next);
    }
  }
}
