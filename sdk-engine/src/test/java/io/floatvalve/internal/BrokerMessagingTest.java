package io.floatvalve.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.DeadLetters;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.util.Interceptors;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class BrokerMessagingTest {
  private final Queue<Event> events = new ConcurrentLinkedQueue<>();
  private final TestMessaging messaging = new TestMessaging(events);

  @AfterEach
  void closeMessaging() {
    messaging.close();
  }

  @Test
  void health_isDown_untilTheProblemIsRemoved() {
    assertThat(messaging.health()).isEqualTo(new Health(Health.Status.UP, List.of()));

    messaging.addProblem(
        new Health.Finding("declaration-refused", "queue 'q'", "refused\nby rights", "grant them"));

    assertThat(messaging.health().status()).isEqualTo(Health.Status.DOWN);
    assertThat(messaging.explain()).contains("queue 'q'", "refused\\nby rights", "grant them");

    messaging.removeProblem("declaration-refused", "queue 'q'");
    assertThat(messaging.health().status()).isEqualTo(Health.Status.UP);
  }

  @Test
  void listenerThatFailed_receivesLaterEvents() {
    messaging.report(Event.Type.CONNECTED, "fail", "", null);
    messaging.report(Event.Type.CONNECTED, "a broker", "connected", null);

    await().until(() -> events.size() == 1);
    assertThat(events.element().text()).isEqualTo("connected");
  }

  @Test
  void close_returnsImmediately_ifAlreadyClosed() {
    assertThat(messaging.close(Duration.ofSeconds(5))).isTrue();
    assertThat(messaging.close(Duration.ZERO)).isTrue();
  }

  @Test
  void interceptors_runInTheOrderOfTheList() {
    List<String> order = new ArrayList<>();
    Interceptor both =
        Objects.requireNonNull(Interceptors.compose(List.of(named("a", order), named("b", order))));

    PublishOutcome outcome =
        both.publish(
                "q",
                Message.of(new byte[0]),
                message -> {
                  order.add("broker");
                  return CompletableFuture.completedFuture(new PublishOutcome.Confirmed());
                })
            .join();

    assertThat(outcome.kind()).isEqualTo(PublishOutcome.Kind.CONFIRMED);
    assertThat(order).containsExactly("a", "b", "broker");
  }

  private static Interceptor named(String name, List<String> order) {
    return new Interceptor() {
      @Override
      public CompletableFuture<PublishOutcome> publish(
          String destination,
          Message message,
          Function<Message, CompletableFuture<PublishOutcome>> next) {
        order.add(name);
        return next.apply(message);
      }
    };
  }

  /** A broker that refuses all connections. */
  private record NoBroker() implements Broker {
    @Override
    public String describe() {
      return "a broker";
    }

    @Override
    public PublishLink openPublish(PublishRequest request, PublishLink.Listener listener) {
      throw new BrokerException(BrokerException.Kind.INVALID, "no broker", null);
    }

    @Override
    public void close(Duration timeout) {}
  }

  private static final class TestMessaging extends BrokerMessaging {
    TestMessaging(Queue<Event> events) {
      super(
          new NoBroker(),
          MessagingSettings.DEFAULTS
              .plusListener(
                  event -> {
                    if (event.source().equals("fail")) {
                      throw new AssertionError("caused by the test");
                    }
                    events.add(event);
                  })
              .withCloseTimeout(Duration.ofSeconds(5)));
    }

    @Override
    public <T> PublisherBuilder<T> publisher(String destination, Codec<T> codec) {
      throw new UnsupportedOperationException();
    }

    @Override
    public PublisherBuilder<byte[]> publisher(String destination) {
      throw new UnsupportedOperationException();
    }

    @Override
    public <T> ConsumerBuilder<T> consumer(String source, Codec<T> codec) {
      throw new UnsupportedOperationException();
    }

    @Override
    public ConsumerBuilder<byte[]> consumer(String source) {
      throw new UnsupportedOperationException();
    }

    @Override
    public DeadLetters deadLetters(String name) {
      throw new UnsupportedOperationException();
    }

    @Override
    public void declare(String name) {}
  }
}
