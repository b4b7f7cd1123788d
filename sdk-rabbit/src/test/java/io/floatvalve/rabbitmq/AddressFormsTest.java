package io.floatvalve.rabbitmq;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.rabbitmq.internal.connection.ClientFactory;
import io.floatvalve.rabbitmq.internal.connection.ConnectionSettings;
import io.floatvalve.testkit.Seeds;
import java.net.URLEncoder;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks which settings an address gives to RabbitMQ's client. Opens no connection. */
final class AddressFormsTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          amqp://app:pw@a:5672,amqp://app:pw@b:5672 | a:5672, b:5672 | pw | /
          amqp://app:pw@a/v;AMQP://app:pw@b/v | a:5672, b:5672 | pw | v
          amqp://a:5672,b:5672 | a:5672, b:5672 | guest | /
          amqps://app:p,w@a, [::1]:1/v,w | a:5671, [::1]:1 | p,w | v,w
          amqp://app:pw@a/team%40prod | a:5672 | pw | team@prod
          amqp://app:p%2Fw@a/v | a:5672 | p/w | v
          amqp://app:p@ss@a/v | a:5672 | p@ss | v
          """)
  void address_isReadAsMeant(String uri, String hosts, String password, String virtualHost) {
    ConnectionSettings settings = Brokers.builder(uri).connectionSettings();

    assertThat(settings.hosts()).isEqualTo(hosts);
    assertThat(settings.credentials().password()).isEqualTo(password);
    assertThat(settings.virtualHost()).isEqualTo(virtualHost);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "amqps://app:s3cret@a,amqp://app:s3cret@b",
        "amqp://app:s3cret@a:5672,app:s3cret@b:5672",
        "amqp://app:s3cret@a,,b",
        "amqp://app:1?s3cret@a",
        "amqp://app:s3cret, 1@a",
        "amqp://a?heartbeat=s3cret",
        "amqp://a?heartbeat=65536",
        "amqp://a?heartbeat=1&heartbeat=2",
        "amqp://a?heartbeat=1,amqp://b?heartbeat=2",
        "amqps://a?verify=verify_none",
      })
  void unclearAddress_isRefusedWithoutItsPassword(String uri) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Brokers.builder(uri).connectionSettings())
        .withMessageNotContaining("s3cret");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "amqp://app:pw@host/me@prod",
        "amqp://a/team@prod",
        "amqp://a:5672/team@prod",
        "amqp://app:p@ss/w@a",
        "amqp://app:p@s.s/w@a",
        "amqp://first.last:1234/w@a",
        "amqp://app:pw@a:5672/me@b.example",
        "amqp://app:p/w@a",
        "amqp://app:12/w@a",
        "amqp://app:1234/w@a.example",
        "amqp://first.last:1/w@a",
        "amqp://app:p@ss/w@a:5672",
        "amqp://app:p@ss/w@a/v",
        "amqp://app:p@ss/w@a.example",
        "amqp://app:p/w@a/v",
        "amqp://app:p/w@a:5672",
        "amqp://app:pw@a:5672/me@prod",
        "amqp://app:1234/w@a",
        "amqp://team/app:pw@a",
      })
  void atSignAfterASlash_isAnErrorThatNamesTheEncodings(String uri) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Brokers.builder(uri).connectionSettings())
        .withMessageStartingWith("address 'amqp://***' has an @ after a /")
        .withMessageEndingWith("encode @ as %40 and / as %2F");
  }

  @Test
  void settingsOfTheBuilder_replaceOnlyTheirPartOfTheUri() {
    MessagingBuilder builder =
        Brokers.builder("amqp://app:old@a/old?heartbeat=30&channel_max=9&connection_timeout=700")
            .password(() -> "new")
            .virtualHost("a/b")
            .connectionFactory(factory -> factory.setRequestedChannelMax(5));

    assertThat(valuesOf(factoryOf(builder))).containsExactly("app", "new", "a/b", 30, 5);
    assertThat(factoryOf(builder).getConnectionTimeout()).isEqualTo(700);
  }

  static LongStream seeds() {
    return Seeds.of(4);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void randomList_hasThePartsFromWhichItWasMade(long seed) {
    Random random = new Random(seed);
    for (int i = 0; i < 200; i++) {
      String user = word(random);
      String password = word(random);
      String virtualHost = word(random);
      int heartbeat = random.nextInt(65_536);
      String start =
          pick(random, "amqp://", "AMQP://") + encode(user) + ":" + encode(password) + "@";
      String end = "/" + encode(virtualHost) + "?heartbeat=" + heartbeat + "&channel_max=" + i;
      String between = pick(random, ",", ", ", end + "," + start, end + " ,\n" + start);
      String space = pick(random, "", " ", "\r\n");
      var builder = Brokers.builder(space + start + "a:1" + between + "b" + end + space);

      assertThat(valuesOf(factoryOf(builder)))
          .containsExactly(user, password, virtualHost, heartbeat, i);
      assertThat(builder.connectionSettings().hosts()).isEqualTo("a:1, b:5672");
    }
  }

  private static String word(Random random) {
    StringBuilder word = new StringBuilder();
    for (int n = random.nextInt(6); n >= 0; n--) {
      word.append(pick(random, "a", "1", "é", "@", "/", ":", ",", "?", "#", "%", "+", "amqp://"));
    }
    return word.toString();
  }

  private static String encode(String word) {
    return URLEncoder.encode(word, UTF_8).replace("%2C", ",").replace("%C3%A9", "é");
  }

  private static String pick(Random random, String... choices) {
    return choices[random.nextInt(choices.length)];
  }

  private static ConnectionFactory factoryOf(MessagingBuilder builder) {
    ConnectionSettings settings = builder.connectionSettings();
    return new ClientFactory(settings, settings.credentials(), settings.endpoints().get(0));
  }

  private static List<Object> valuesOf(ConnectionFactory factory) {
    return List.of(
        factory.getUsername(),
        factory.getPassword(),
        factory.getVirtualHost(),
        factory.getRequestedHeartbeat(),
        factory.getRequestedChannelMax());
  }
}
