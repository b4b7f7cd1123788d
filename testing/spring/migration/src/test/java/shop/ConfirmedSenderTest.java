package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static shop.PlainClient.numbers;

import io.floatvalve.MessagingException;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.springframework.amqp.AmqpException;
import org.springframework.amqp.AmqpIOException;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;

@NeedsRabbit
final class ConfirmedSenderTest extends SwitchFixture {
  private static final String[] PROPERTIES = {
    "spring.rabbitmq.publisher-confirm-type=correlated", "spring.rabbitmq.publisher-returns=true"
  };

  @Test
  void guide_showsThisRecipe() throws IOException {
    String source = Files.readString(Path.of("../src/test/java/shop/ConfirmedSender.java"));

    assertThat(Files.readString(Path.of("../../../../docs/from-spring-rabbit.md")))
        .contains(PROPERTIES)
        .contains(source.substring(source.indexOf("record ")));
  }

  @Test
  void send_throwsUnlessTheMessageIsStored() throws Exception {
    var template = service(false).with(PROPERTIES).start().template();
    ((CachingConnectionFactory) template.getConnectionFactory())
        .setExecutor(Executors.newCachedThreadPool(ConfirmedSenderTest::springThread));
    var sender = new ConfirmedSender(template);
    String small = client.newQueue(Map.of("x-max-length", 1, "x-overflow", "reject-publish"));
    sender.send("", small, "a");

    assertThatThrownBy(() -> sender.send("", small, "full")).isInstanceOf(AmqpException.class);
    assertThatThrownBy(() -> sender.send("amq.direct", small, "unbound"))
        .isInstanceOf(AmqpException.class);
    assertThatThrownBy(() -> sender.send("missing", small, "b"))
        .isInstanceOfAny(AmqpException.class, MessagingException.class);
    assertThat(client.take(small, 1)).containsExactly("a");
  }

  /**
   * Spring waits for confirms in the background before it caches a channel again. That task throws
   * if the broker has closed the channel first, as it does for a missing exchange. Any other
   * exception still fails the test.
   */
  private static Thread springThread(Runnable task) {
    Thread thread = new Thread(task, "spring-channels");
    thread.setDaemon(true);
    thread.setUncaughtExceptionHandler(
        (failed, e) -> {
          if (!"PublisherCallbackChannel is closed".equals(e.getMessage())) {
            failed.getThreadGroup().uncaughtException(failed, e);
          }
        });
    return thread;
  }

  /** Spring MVC would answer with 200, because it takes this cause for the loss of its client. */
  @Test
  void lostConnection_isNotTheCauseOfTheException() {
    var template = service(false).with(PROPERTIES).start().template();
    var lost = new AmqpIOException(new SocketException("Broken pipe"));
    template.setBeforePublishPostProcessors(
        message -> {
          throw lost;
        });

    assertThatThrownBy(() -> new ConfirmedSender(template).send("", queue, "a"))
        .isInstanceOf(MessagingException.class)
        .hasNoCause()
        .hasMessageNotContaining("Broken pipe")
        .hasSuppressedException(lost);
  }

  @Test
  void refusedConnection_staysTheCause_soThatItCountsAsAnOutage() {
    var template = service(false).with(PROPERTIES).start().template();
    template.setBeforePublishPostProcessors(
        message -> {
          throw new AmqpIOException(new ConnectException("Connection refused"));
        });

    assertThatThrownBy(() -> new ConfirmedSender(template).send("", queue, "a"))
        .hasRootCauseInstanceOf(ConnectException.class);
  }

  record Moved(ListenerService.Work work) {
    @FloatvalveListener("${queue}")
    void handle(String body) throws Exception {
      work.handle(body);
    }
  }

  @Test
  void floatvalveListener_losesNothingWithSpringsConnection() throws Exception {
    String target = client.newQueue("classic");
    var proxy = proxy();
    var service = closeLater(new ListenerService(proxy.port(), false));
    ListenerService.Work forward =
        body -> {
          if (calls.size() == 10) {
            proxy.stall();
          }
          calls.add(body);
          new ConfirmedSender(service.template()).send("", target, body);
        };
    service
        .with(PROPERTIES)
        .with(
            "queue=" + queue,
            "floatvalve.uri=" + broker.uri(),
            property("ordered=true"),
            property("assume-single-consumer=true"),
            property("retry-delays=10ms"))
        .withBean(Moved.class, () -> new Moved(forward))
        .start();
    client.send(queue, numbers(30));
    awaitStandstill(11);
    proxy.cut(FaultProxy.Cut.RESET);
    proxy.unstall();

    client.takeEach(target, numbers(30));
  }
}
