package io.floatvalve.internal.publish;

import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.outbox.OutboxSupport;
import io.floatvalve.internal.outbox.StandaloneMessage;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerEndpoint;
import io.floatvalve.internal.util.Interceptors;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The half of a publisher that runs when an application gives a message to an outbox: the codec,
 * the interceptors and the checks. A {@link RelayPublisher} is the other half. Thread-safe.
 */
public final class DeferredPublisher<T> {
  private final Publishers publishers;
  private final PublisherSettings settings;
  private final OutboxSupport support;
  private final ValueEncoder<T> encoder;
  private final @Nullable Interceptor unbound;
  private final @Nullable Interceptor atCall;

  DeferredPublisher(
      Publishers publishers,
      PublisherSettings settings,
      ValueEncoder<T> encoder,
      @Nullable Interceptor interceptor) {
    this.publishers = publishers;
    this.settings = settings;
    this.support =
        settings.nativeSettings() instanceof OutboxSupport own ? own : new OutboxSupport() {};
    this.encoder = encoder;
    this.unbound = interceptor;
    this.atCall = Interceptors.forStoring(bound(settings.address()));
  }

  private @Nullable Interceptor bound(Address address) {
    return new BrokerEndpoint(publishers.broker(), address, null).bind(unbound);
  }

  public Address destination() {
    return support.destination(settings.address());
  }

  public ValueEncoder<T> encoder() {
    return encoder;
  }

  /** Opens a publisher that waits for space, and leaves further attempts to its caller. */
  public RelayPublisher openRelay() {
    OutboxSupport ofRelay = support.forRelay();
    PublisherEngine engine =
        publishers.open(
            new PublisherSettings(
                destination(),
                settings.name(),
                settings.timeout(),
                settings.timeoutIsDeadline(),
                /* resendUnconfirmed= */ false,
                /* partOfHandlers= */ false,
                settings.rateLimits(),
                settings.maxInFlight(),
                settings.memoryLimit(),
                /* blockIfQueueFull= */ true,
                /* failFast= */ false,
                settings.maxMessageBytes(),
                settings.nativeSettings() == null ? null : ofRelay));
    return new RelayPublisher(engine, ofRelay, Interceptors.forRelaying(bound(destination())));
  }

  /** Returns the name of a setting that this relay would ignore, or null. */
  public @Nullable String settingIgnoredBy(RelayPublisher relay) {
    String limits = settings.rateLimits().toString();
    if (!settings.rateLimits().isEmpty()
        && !limits.equals(relay.settings().rateLimits().toString())) {
      return "rateLimit";
    }
    return support.isCustomised() && !relay.isCustomised() ? "configureProducer" : null;
  }

  /**
   * Returns what the interceptors have made of a message, which is usually one message.
   *
   * @throws PublishException if the relay could never send it
   */
  public List<StandaloneMessage> prepare(Message message, RelayPublisher relay) {
    List<Message> all = atCall == null ? List.of(message) : intercept(atCall, message);
    return all.stream().map(each -> checkAndDetach(each, relay)).toList();
  }

  private List<Message> intercept(Interceptor interceptor, Message message) {
    Queue<Message> passed = new ConcurrentLinkedQueue<>();
    PublishOutcome outcome;
    try {
      CompletableFuture<PublishOutcome> result =
          interceptor.publish(
              settings.address().name(),
              message,
              each -> {
                passed.add(each);
                return CompletableFuture.completedFuture(new PublishOutcome.Confirmed());
              });
      Objects.requireNonNull(result, "the interceptor returned null");
      outcome = result.copy().orTimeout(settings.timeout().toNanos(), TimeUnit.NANOSECONDS).join();
    } catch (RuntimeException e) {
      Throwable cause = e instanceof CompletionException && e.getCause() != null ? e.getCause() : e;
      throw new MessagingException(
          encoder.publisher() + ": the interceptor failed: " + Printable.describe(cause), cause);
    }
    var unused = outcome.orThrow();
    return List.copyOf(passed);
  }

  private StandaloneMessage checkAndDetach(Message message, RelayPublisher relay) {
    int bytes = message.payload().length;
    if (bytes > settings.maxMessageBytes()) {
      String detail =
          "the payload has " + bytes + " bytes, the maximum is " + settings.maxMessageBytes();
      throw new PublishException(List.of(new NotSent(message, Reason.TOO_LARGE, detail)));
    }
    throwIfRefused(message, support.refusal(message));
    StandaloneMessage standalone = support.detach(message);
    if (message.deliverAfter() != null) { // only a connected publisher knows the broker's version
      throwIfRefused(message, relay.refusal(standalone.message()));
    }
    return standalone;
  }

  private static void throwIfRefused(Message message, @Nullable String refusal) {
    if (refusal != null) {
      throw new PublishException(List.of(new NotSent(message, Reason.INVALID, refusal)));
    }
  }
}
