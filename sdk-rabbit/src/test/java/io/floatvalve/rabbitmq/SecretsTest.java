package io.floatvalve.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.SecretSearch;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** No log line, exception or description contains a password, whether it is correct or not. */
@NeedsRabbit(ownProcess = true)
@Timeout(200)
final class SecretsTest {
  private static final String USER = "secretive";
  private static final String CORRECT_PASSWORD = "Pa55word-of-the-user";
  private static final String WRONG_PASSWORD = "Wr0ng-word-of-nobody";

  @Test
  void passwords_areNeverPrinted(RabbitNode node, @TempDir Path folder) throws Exception {
    node.eval(
        ("rabbit_auth_backend_internal:add_user(<<\"%s\">>, <<\"%s\">>, <<\"t\">>),"
                + " rabbit_auth_backend_internal:set_permissions(<<\"%s\">>, <<\"/\">>,"
                + " <<\".*\">>, <<\".*\">>, <<\".*\">>, <<\"t\">>).")
            .formatted(USER, CORRECT_PASSWORD, USER));
    String broker = node.host() + ":" + node.port();

    String printed = SecretSearch.run(SecretsTest.class, folder, broker);

    assertThat(printed)
        .contains("DEBUG io.floatvalve", "handled hello", "ACCESS_REFUSED", "invalid address");
    SecretSearch.assertNoSecret(printed, USER, CORRECT_PASSWORD);
    SecretSearch.assertNoSecret(printed, USER, WRONG_PASSWORD);
  }

  /** Runs in a separate process, which logs at the level DEBUG. */
  public static void main(String[] arguments) {
    PrintStream out = System.out;
    for (String password : new String[] {CORRECT_PASSWORD, WRONG_PASSWORD}) {
      String uri = "amqp://" + USER + ":" + password + "@" + arguments[0];
      RabbitMessaging.Builder builder =
          RabbitMessaging.builder()
              .uri(uri)
              .managementUri("http://127.0.0.1:1")
              .onEvent(out::println);
      out.println(builder);
      try (RabbitMessaging messaging = builder.build()) {
        out.println(messaging);
        try {
          messaging.declare("secrets");
          try (var publisher = messaging.publisher("secrets", Codec.text()).open();
              var consumer = messaging.consumer("secrets", Codec.text()).pull()) {
            publisher.publish("hello");
            var delivery = consumer.poll(Duration.ofSeconds(30));
            out.println("handled " + (delivery == null ? "nothing" : delivery.value()));
            out.println(publisher + " " + consumer + " " + delivery);
          }
        } catch (Exception e) {
          e.printStackTrace(out);
        }
        out.println(messaging.health());
        out.println(messaging.explain());
      }
      try {
        RabbitMessaging.create(uri + ":port").close();
      } catch (IllegalArgumentException e) {
        out.println("invalid address");
        e.printStackTrace(out);
      }
    }
  }
}
