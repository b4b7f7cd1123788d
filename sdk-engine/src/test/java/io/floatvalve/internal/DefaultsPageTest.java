package io.floatvalve.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.consume.ConsumerDefaults;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.publish.BytesPublisherBuilder;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.spi.Address;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Compares {@code docs/defaults.md} with the defaults in the code. */
final class DefaultsPageTest {
  private static final Address QUEUE = Address.queue("orders");

  @Test
  void documentedDefaultsOfPublishers_matchTheCode() throws IOException {
    PublisherSettings settings = BytesPublisherBuilder.defaults();

    assertThat(defaults("Publisher"))
        .containsEntry("timeout", TextFormat.time(settings.timeout()))
        .containsEntry("resendUnconfirmed", "" + settings.resendUnconfirmed())
        .containsEntry("blockIfQueueFull", "" + settings.blockIfQueueFull())
        .containsEntry("maxInFlight", number(settings.maxInFlight()))
        .containsEntry("memoryLimit", number(settings.memoryLimit().bytes() >> 20) + " MiB");
  }

  @Test
  void documentedDefaultsOfConsumers_matchTheCode() throws IOException {
    ConsumerDefaults settings = ConsumerDefaults.read();

    Map<String, String> defaults = defaults("Consumer");
    assertThat(defaults)
        .containsEntry("concurrency", number(settings.concurrency()))
        .containsEntry("memoryLimit", number(settings.memoryLimit() >> 20) + " MiB")
        .containsEntry("maxAttempts", number(settings.maxAttempts()));
    assertThat(defaults.get("retryDelays").split(", "))
        .extracting(DefaultsPageTest::duration)
        .isEqualTo(settings.retryDelays());
  }

  /** Parses a duration such as "1 min". */
  private static Duration duration(String text) {
    return Duration.parse("PT" + text.replace(" min", "M").replace(" s", "S"));
  }

  private static String number(long value) {
    return String.format(Locale.ROOT, "%,d", value);
  }

  /** Returns the first two columns of the table below a heading. */
  private static Map<String, String> defaults(String heading) throws IOException {
    String page = Files.readString(Path.of("../docs/defaults.md"));
    int begin = page.indexOf("\n## " + heading + "\n");
    Map<String, String> defaults = new HashMap<>();
    for (String row : page.substring(begin, page.indexOf("\n#", begin + 1)).split("\n")) {
      if (row.startsWith("| `")) {
        String[] cells = row.split("\\|");
        defaults.put(cells[1].replace("`", "").strip(), cells[2].strip());
      }
    }
    return defaults;
  }
}
