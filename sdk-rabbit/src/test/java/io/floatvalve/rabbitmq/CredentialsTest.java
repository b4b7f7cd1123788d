package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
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
@SuppressWarnings("try") // consumers work in the background until they are closed
class CredentialsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final String USER = "rotated";

  private static boolean confirmed(Publisher<byte[]> publisher) throws Exception {
    return publisher
            .publishAsync(Message.of(new byte[] {1}))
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
    node.eval(
        "rabbit_auth_backend_internal:add_user(<<\"rotated\">>, <<\"first\">>, <<\"t\">>),"
            + " rabbit_auth_backend_internal:set_permissions(<<\"rotated\">>, <<\"/\">>,"
            + " <<\".*\">>, <<\".*\">>, <<\".*\">>, <<\"t\">>).");
    AtomicReference<String> password = new AtomicReference<>("first");
    AtomicInteger refused = new AtomicInteger();
    List<String> events = new CopyOnWriteArrayList<>();
    AtomicInteger handled = new AtomicInteger();
    new PlainClient(node)
        .withChannel(channel -> channel.queueDeclare("rotated", true, false, false, null));
    try (FaultProxy proxy = node.openProxy();
        RabbitMessaging messaging =
            RabbitMessaging.builder()
                .uri("amqp://127.0.0.1:" + proxy.port())
                .credentials(USER, () -> requireNonNull(password.get()))
                .onEvent(
                    event -> {
                      events.add(event.toString());
                      if (event.toString().contains("ACCESS_REFUSED")) {
                        refused.incrementAndGet();
                      }
                    })
                .build();
        MessageConsumer consumer =
            messaging
                .consumer("rotated")
                .start(
                    delivery -> {
                      handled.incrementAndGet();
                    })) {
      Publisher<byte[]> publisher = messaging.publisher("rotated").open();
      assertThat(confirmed(publisher)).isTrue();
      eventually().until(() -> handled.get() >= 1);

      node.ctl("change_password", USER, "second");
      proxy.cut(FaultProxy.Cut.RESET);
      eventually().until(() -> refused.get() >= 1);
      password.set("second");

      eventually().until(() -> confirmed(publisher));
      int before = handled.get();
      eventually().until(() -> confirmed(publisher) && handled.get() > before);
      assertThat(events).noneMatch(event -> event.contains("first") || event.contains("second"));
    }
  }
}
