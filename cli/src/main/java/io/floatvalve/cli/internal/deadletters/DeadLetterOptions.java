package io.floatvalve.cli.internal.deadletters;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.Messaging;
import io.floatvalve.RateLimit;
import io.floatvalve.cli.internal.common.BrokerOptions;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/**
 * A mixin for the options that select dead letters.
 *
 * <p>On Pulsar, {@code --id} also accepts the ID that the broker has assigned. A dry run does not
 * check that the origins accept the messages.
 */
final class DeadLetterOptions {
  private static final long MAX_RATE = 1_000_000;

  @Spec(Spec.Target.MIXEE)
  private CommandSpec command = CommandSpec.create();

  @Mixin
  @SuppressWarnings("NullAway.Init") // picocli creates it with the factory of Main
  private BrokerOptions broker;

  @Parameters(index = "1", paramLabel = "NAME", description = "The dead-letter queue or topic.")
  private String name = "";

  @Option(
      names = "--subscription",
      paramLabel = "NAME",
      description =
          "Required on Pulsar: the subscription of the consumer that failed, or the initialSubscriptionName of its DeadLetterPolicy.")
  private @Nullable String subscription;

  @Option(
      names = "--reason",
      paramLabel = "TEXT",
      description = "Only if the reason contains this text, also as 'list' shows it.")
  private @Nullable String reason;

  @Option(
      names = "--payload",
      paramLabel = "TEXT",
      description = "Only if the payload, read as text, contains this text.")
  private @Nullable String payload;

  @Option(
      names = "--header",
      paramLabel = "NAME=VALUE",
      description = "Only if the header has this value. Repeat it for other headers.")
  private Map<String, String> headers = new LinkedHashMap<>();

  @Option(
      names = "--id",
      paramLabel = "ID",
      description = "Only the message with this ID. Repeat it for more messages.")
  private Set<String> ids = new LinkedHashSet<>();

  @Option(
      names = "--since",
      paramLabel = "TIME",
      converter = TimeConverter.class,
      description = "Only if it failed at this time or later: 2026-12-17T14:05Z, or 2h for an age.")
  private @Nullable Instant since;

  @Option(
      names = "--until",
      paramLabel = "TIME",
      converter = TimeConverter.class,
      description = "Only if it failed before this time.")
  private @Nullable Instant until;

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

  @Option(names = "--rate", paramLabel = "N", description = "At most N messages per second.")
  private @Nullable Long rate;

  @Option(
      names = "--any-queue",
      description =
          "RabbitMQ: reads a queue that does not look like a dead-letter queue. That can change the order of its messages.")
  private boolean anyQueue;

  private long withoutTime;

  /** Reads a time with its zone, or an age. */
  static final class TimeConverter implements ITypeConverter<Instant> {
    @Override
    public Instant convert(String text) {
      String upper = text.toUpperCase(Locale.ROOT);
      if (upper.matches("\\d{1,6}[SMHD]")) {
        return Instant.now().minus(Duration.parse((upper.endsWith("D") ? "P" : "PT") + upper));
      }
      try {
        return OffsetDateTime.parse(upper.replace(' ', 'T')).toInstant();
      } catch (DateTimeParseException e) {
        throw new TypeConversionException(
            "write a time with its zone, such as 2026-12-17T14:05Z or 2026-12-17T15:05+01:00, or an age such as 30m, 2h or 7d");
      }
    }
  }

  /** Checks the options, and connects in the background. */
  Messaging open(@Nullable String managementUri) {
    check();
    require(!broker.isPulsar() || managementUri == null, "--management-uri is only for RabbitMQ");
    return broker.open(event -> {}, managementUri);
  }

  void check() {
    require(limit > 0, "--limit must be at least 1");
    require(rate == null || (rate > 0 && rate <= MAX_RATE), "--rate must be from 1 to " + MAX_RATE);
    require(!name.isBlank(), "NAME must not be empty");
    // An unset shell variable must not select everything.
    require(
        !"".equals(reason) && !"".equals(payload) && !ids.contains(""),
        "--reason, --payload and --id must not be empty");
    require(
        since == null || until == null || since.isBefore(until), "--since must be before --until");
    require(
        broker.isPulsar() == (subscription != null),
        "--subscription is required on Pulsar, and only there");
    require(!broker.isPulsar() || !anyQueue, "--any-queue is only for RabbitMQ");
  }

  void require(boolean valid, String rule) {
    if (!valid) {
      throw new ParameterException(command.commandLine(), rule);
    }
  }

  /** A preview need not take as long as the real call. */
  void ignoreRate() {
    check();
    rate = null;
  }

  String name() {
    return name;
  }

  boolean hasDefaultOrigin() {
    return defaultOrigin != null;
  }

  /** Returns how many dead letters were left out only because they name no time. */
  long withoutTime() {
    return withoutTime;
  }

  DeadLetters select(DeadLetters all) {
    DeadLetters letters = all.filter(this::matches).limit(limit);
    if (subscription != null) {
      letters = letters.subscription(subscription);
    }
    if (rate != null) {
      letters = letters.rateLimit(RateLimit.messagesPerSecond(rate));
    }
    if (anyQueue) {
      letters = letters.anyQueue();
    }
    return defaultOrigin == null ? letters : letters.defaultOrigin(defaultOrigin);
  }

  /** Applies the filters, the limit and the default origin without a broker. */
  Stream<DeadLetter> select(Stream<DeadLetter> all) {
    return all.map(this::withDefaultOrigin).filter(this::matches).limit(limit);
  }

  private DeadLetter withDefaultOrigin(DeadLetter letter) {
    return letter.origin() != null
        ? letter
        : new DeadLetter(
            letter.message(), defaultOrigin, letter.reason(), letter.attempts(), letter.failedAt());
  }

  private boolean matches(DeadLetter letter) {
    return (reason == null || DeadLetterText.hasReason(letter, reason))
        && (payload == null || DeadLetterText.hasPayload(letter, payload))
        && (ids.isEmpty() || DeadLetterText.ids(letter).stream().anyMatch(ids::contains))
        && headers.entrySet().stream().allMatch(wanted -> hasHeader(letter, wanted))
        && isInTime(letter); // last, because it counts those that pass all other filters
  }

  private boolean isInTime(DeadLetter letter) {
    Instant time = letter.failedAt();
    if (since == null && until == null) {
      return true;
    }
    if (time == null) {
      withoutTime++;
      return false;
    }
    return (since == null || !time.isBefore(since)) && (until == null || time.isBefore(until));
  }

  private static boolean hasHeader(DeadLetter letter, Map.Entry<String, String> wanted) {
    Object value = letter.message().headers().get(wanted.getKey());
    return value != null && value.toString().equals(wanted.getValue());
  }
}
