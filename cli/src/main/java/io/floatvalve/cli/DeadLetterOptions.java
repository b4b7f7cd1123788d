package io.floatvalve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.Messaging;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** A mixin for the options that select dead letters. */
final class DeadLetterOptions {
  @Spec(Spec.Target.MIXEE)
  private CommandSpec command = CommandSpec.create();

  @Mixin private BrokerOptions broker = new BrokerOptions();

  @Parameters(index = "1", paramLabel = "NAME", description = "The dead-letter queue or topic.")
  private String name = "";

  @Option(
      names = "--subscription",
      paramLabel = "NAME",
      description = "Required on Pulsar: the subscription of the consumer that failed.")
  private @Nullable String subscription;

  @Option(
      names = "--reason",
      paramLabel = "TEXT",
      description = "Only if the reason contains this text.")
  private @Nullable String reason;

  @Option(
      names = "--payload",
      paramLabel = "TEXT",
      description = "Only if the payload, read as UTF-8, contains this text.")
  private @Nullable String payload;

  @Option(
      names = "--header",
      paramLabel = "NAME=VALUE",
      description = "Only if the header has this value. Repeat it for other headers.")
  private Map<String, String> headers = new LinkedHashMap<>();

  @Option(
      names = "--limit",
      paramLabel = "N",
      description = "Only the first N that pass all filters.")
  private long limit = Long.MAX_VALUE;

  @Option(
      names = "--default-origin",
      paramLabel = "NAME",
      description = "The queue or topic of dead letters that name no origin.")
  private @Nullable String defaultOrigin;

  /** Checks the options, and connects in the background. */
  Messaging open() {
    require(limit > 0, "--limit must be at least 1");
    require(!name.isBlank(), "NAME must not be empty");
    // An unset shell variable must not select everything.
    require(!"".equals(reason) && !"".equals(payload), "--reason and --payload must not be empty");
    require(
        broker.isPulsar() == (subscription != null),
        "--subscription is required on Pulsar, and only there");
    return broker.open();
  }

  private void require(boolean valid, String rule) {
    if (!valid) {
      throw new ParameterException(command.commandLine(), rule);
    }
  }

  DeadLetters select(Messaging messaging) {
    DeadLetters letters = messaging.deadLetters(name).filter(this::matches).limit(limit);
    if (subscription != null) {
      letters = letters.subscription(subscription);
    }
    return defaultOrigin == null ? letters : letters.defaultOrigin(defaultOrigin);
  }

  private boolean matches(DeadLetter letter) {
    return (reason == null || letter.reason().contains(reason))
        && (payload == null || new String(letter.message().payload(), UTF_8).contains(payload))
        && headers.entrySet().stream().allMatch(wanted -> hasHeader(letter, wanted));
  }

  private static boolean hasHeader(DeadLetter letter, Map.Entry<String, String> wanted) {
    Object value = letter.message().headers().get(wanted.getKey());
    return value != null && value.toString().equals(wanted.getValue());
  }
}
