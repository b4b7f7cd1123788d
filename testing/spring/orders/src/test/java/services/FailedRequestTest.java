package services;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.post;

import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RequestException;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.SocketException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** Spring MVC must not take the loss of the broker for that of its client, and answer with 200. */
final class FailedRequestTest {
  @RestController
  record Controller(Runnable work) {
    @PostMapping("/")
    void handle() {
      work.run();
    }
  }

  /** MockMvc throws what a servlet container would answer with 500. */
  private static void assertFails(Runnable work) {
    var server = MockMvcBuilders.standaloneSetup(new Controller(work)).build();
    assertThatThrownBy(() -> server.perform(post("/")))
        .hasCauseInstanceOf(MessagingException.class);
  }

  private static void assertFailsWith(MessagingException failure) {
    assertFails(
        () -> {
          throw failure;
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"Connection reset by peer", "Broken pipe"})
  void textOfALostConnection_failsTheRequest(String text) {
    Message message = Message.builder(new byte[1]).build();
    var publish =
        new PublishException(
            List.of(
                new PublishOutcome.Unknown(message, PublishOutcome.Reason.CONNECTION_LOST, text)));

    assertFailsWith(publish);
    assertFailsWith(new RequestException(RequestException.Reason.NOT_SENT, text, publish));
    assertFailsWith(new RequestException(RequestException.Reason.REPLY_QUEUE_LOST, text, null));
    assertFailsWith(new MessagingException("failed", new IOException(new SocketException(text))));
  }

  @Test
  void onlyAMisleadingCause_isSuppressed() {
    var cut = new IOException(new EOFException());
    var other = new IOException("no such host");
    var unreadable = new RequestException(RequestException.Reason.UNREADABLE_REPLY, "cut", cut);

    assertFailsWith(unreadable);
    assertThat(unreadable).hasSuppressedException(cut);
    assertThat(new MessagingException("failed", other)).hasCause(other).hasNoSuppressedExceptions();
  }

  @Test
  void loadBalancerWithoutABroker_failsTheRequest() throws IOException {
    try (var balancer = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        var messaging = RabbitMessaging.create("amqp://127.0.0.1:" + balancer.getLocalPort())) {
      new Thread(() -> closeEachConnection(balancer)).start();

      assertFails(() -> messaging.requireConnection(ofSeconds(2)));
    }
  }

  private static void closeEachConnection(ServerSocket server) {
    while (!server.isClosed()) {
      try (var client = server.accept()) {
        byte[] unusedHeader = client.getInputStream().readNBytes(8);
      } catch (IOException e) {
        // The test has ended, or the client has left.
      }
    }
  }
}
