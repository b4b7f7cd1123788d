package io.floatvalve.pulsar.internal.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.pulsar.BrokerFixture;
import io.floatvalve.testkit.Seeds;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that random addresses are parsed or refused, and that no exception contains the password.
 */
final class RandomAddressesTest {
  private static final String SECRET = "s3cret";
  private static final String[] PIECES = {
    "pulsar://",
    "http://",
    "user",
    ":",
    "@",
    "/",
    "?",
    "#",
    "[",
    "]",
    "::1",
    "%",
    "%2F",
    "%zz",
    "host",
    "6650",
    "99999",
    " ",
    "é",
    "\0",
    "\uD83D",
    SECRET,
    "+",
    "//",
    ",",
    "?token=" + SECRET
  };

  static LongStream seeds() {
    return Seeds.of(4);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void exceptionForRandomAddress_containsNoPassword(long seed) {
    Random random = new Random(seed);
    int refused = 0;
    int parsed = 0;
    for (int i = 0; i < 2_000; i++) {
      String address = address(random);
      try {
        ClientSettings settings = BrokerFixture.at(address);
        parsed++;
        // The hosts must not contain the user, the password or a query.
        assertThat(settings.hosts()).matches("[^/?#@\\s]+/?");
      } catch (IllegalArgumentException e) {
        refused++;
        StringWriter all = new StringWriter();
        e.printStackTrace(new PrintWriter(all));
        assertThat(all.toString()).as(address).doesNotContain(SECRET);
      }
    }
    assertThat(refused).isGreaterThan(100);
    assertThat(parsed).isGreaterThan(100);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void everySpellingOfAList_hasTheSameHosts(long seed) {
    Random random = new Random(seed);
    for (int i = 0; i < 100; i++) {
      String address =
          pick(random, "", " ")
              + pick(random, "pulsar+ssl://", "PULSAR+SSL://")
              + "a:1"
              + pick(random, ",", " , ", ";", "/,\n")
              + pick(random, "", "pulsar+ssl://")
              + "[::1]:2"
              + pick(random, "", "/", "\r\n");

      assertThat(BrokerFixture.at(address).addresses())
          .as(address)
          .hasToString("[pulsar+ssl://a:1, pulsar+ssl://[::1]:2]");
      assertThatThrownBy(() -> BrokerFixture.at(address + ",pulsar://c"))
          .hasMessageContaining("same scheme");
    }
  }

  private static String pick(Random random, String... choices) {
    return choices[random.nextInt(choices.length)];
  }

  private static String address(Random random) {
    StringBuilder address =
        new StringBuilder(
            switch (random.nextInt(4)) {
              case 0 -> "pulsar://user:" + SECRET + "@host:6650";
              case 1 -> "pulsar+ssl://one:6651,two:6651";
              case 2 -> "pulsar://host:6650/";
              default -> "pulsar://host";
            });
    for (int n = random.nextInt(4); n > 0; n--) {
      int at = random.nextInt(address.length() + 1);
      if (random.nextInt(3) > 0 || at == address.length()) {
        address.insert(at, PIECES[random.nextInt(PIECES.length)]);
      } else {
        address.deleteCharAt(at);
      }
    }
    return address.toString();
  }
}
