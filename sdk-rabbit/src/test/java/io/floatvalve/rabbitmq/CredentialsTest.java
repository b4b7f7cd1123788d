package io.floatvalve.rabbitmq;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.internal.Engine;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.Settlement;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherSettings;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A password is changed while a publisher and a consumer are running. */
@NeedsRabbit(ownProcess = true)
@Timeout(120)
class CredentialsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final String USER = "rotated";

  private static boolean confirmed(PublisherEngine publisher) throws Exception {
    return publisher
            .publish(Message.of(new byte[] {1}))
            .get(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
            .kind()
        == Kind.CONFIRMED;
  }

  /**
   * The broker refuses the old password. Floatvalve tries to reconnect until the supplier returns
   * the new one.
   */
  @Test
  void changedPassword_isUsedByTheNextConnection(RabbitNode node) throws Exception {
    node.ctl(
        "eval",
        "rabbit_auth_backend_internal:add_user(<<\"rotated\">>, <<\"first\">>, <<\"t\">>),"
            + " rabbit_auth_backend_internal:set_permissions(<<\"rotated\">>, <<\"/\">>,"
            + " <<\".*\">>, <<\".*\">>, <<\".*\">>, <<\"t\">>).");
    AtomicReference<String> password = new AtomicReference<>("first");
    AtomicInteger refused = new AtomicInteger();
    List<String> events = new CopyOnWriteArrayList<>();
    AtomicInteger handled = new AtomicInteger();
    new RabbitUnderTest(node)
        .withChannel(channel -> channel.queueDeclare("rotated", true, false, false, null));
    try (FaultProxy proxy = FaultProxy.to(node.host(), node.port());
        Engine messaging =
            Engine.create(
                RabbitBroker.connect(
                    ConnectionSettings.at("amqp://127.0.0.1:" + proxy.port())
                        .withCredentialsFrom(
                            () -> new Credentials(USER, requireNonNull(password.get())))),
                event -> {
                  events.add(event.toString());
                  if (event.toString().contains("ACCESS_REFUSED")) {
                    refused.incrementAndGet();
                  }
                });
        Consumer consumer = messaging.consumer(ConsumerSettings.from(Address.queue("rotated")))) {
      consumer.handle(
          delivery -> {
            handled.incrementAndGet();
            return Settlement.ack();
          });
      PublisherEngine publisher =
          messaging.publisher(PublisherSettings.to(Address.queue("rotated")));
      assertThat(confirmed(publisher)).isTrue();
      await().atMost(TIMEOUT).until(() -> handled.get() >= 1);

      node.ctl("change_password", USER, "second");
      proxy.cut(FaultProxy.Cut.RESET);
      await().atMost(TIMEOUT).until(() -> refused.get() >= 1);
      password.set("second");

      await().atMost(TIMEOUT).until(() -> confirmed(publisher));
      int before = handled.get();
      await().atMost(TIMEOUT).until(() -> confirmed(publisher) && handled.get() > before);
      assertThat(events).noneMatch(event -> event.contains("first") || event.contains("second"));
    }
  }
}
