package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** A tag, split into a publisher or consumer and a stage. Tags of other tools have no stage. */
public record SeriesName(String source, String stage) implements Comparable<SeriesName> {
  /** The series about failures, which only logs have. */
  public enum Subset {
    FAILED_CALLS,
    OUTAGE_FAILURES,
    DECODING_FAILURES,
    RETRIED_MESSAGES,
    UNCONFIRMED_MESSAGES,
    RETURNED_MESSAGES
  }

  /** Each sum precedes its parts. */
  private static final List<String> STAGES =
      List.of(
          "end_to_end",
          "publish",
          "send_queue",
          "confirm",
          "transit",
          "prefetch",
          "handler",
          "retried_messages",
          "failed_calls",
          "outage_failures",
          "decoding_failures",
          "unconfirmed_messages",
          "returned_messages");

  /** The time from the planned send time of a message until the call of its handler. */
  public static final SeriesName PLANNED = new SeriesName("planned", "end_to_end");

  /** The planned time is first, because only it includes the whole of a stall. */
  private static final Comparator<SeriesName> ORDER =
      Comparator.comparing((SeriesName name) -> !name.source.equals(PLANNED.source))
          .thenComparing(SeriesName::source)
          .thenComparingInt(SeriesName::rank)
          .thenComparing(SeriesName::stage);

  public static SeriesName of(String tag) {
    int dot = tag.lastIndexOf('.');
    return dot > 0 && STAGES.contains(tag.substring(dot + 1))
        ? new SeriesName(tag.substring(0, dot), tag.substring(dot + 1))
        : new SeriesName(tag, "");
  }

  /**
   * Returns the name of another {@link Stage} or a {@link Subset} of the same publisher or
   * consumer.
   */
  public SeriesName with(Enum<?> other) {
    return new SeriesName(source, other.name().toLowerCase(Locale.ROOT));
  }

  public boolean isOfPublisher() {
    return is(Stage.PUBLISH)
        || is(Stage.SEND_QUEUE)
        || is(Stage.CONFIRM)
        || is(Subset.UNCONFIRMED_MESSAGES)
        || is(Subset.RETURNED_MESSAGES);
  }

  /** Returns whether the stage is work, a call or a confirm, and not a wait for other messages. */
  public boolean isWork() {
    return is(Stage.HANDLER) || is(Stage.CONFIRM);
  }

  /** Returns the stage {@code handler} of this consumer, or {@code confirm} of this publisher. */
  public SeriesName work() {
    return with(isOfPublisher() ? Stage.CONFIRM : Stage.HANDLER);
  }

  /** Returns the failed calls of this consumer, or the unconfirmed messages of this publisher. */
  public SeriesName failures() {
    return with(isOfPublisher() ? Subset.UNCONFIRMED_MESSAGES : Subset.FAILED_CALLS);
  }

  public boolean hasSameOwner(SeriesName other) {
    return source.equals(other.source) && isOfPublisher() == other.isOfPublisher();
  }

  public boolean isSubset() {
    return Stream.of(Subset.values()).anyMatch(this::is);
  }

  public boolean is(Enum<?> other) {
    return stage.equalsIgnoreCase(other.name());
  }

  /** Returns the position of the stage in tables. A stage has the same colour in all charts. */
  public int rank() {
    return Math.max(0, STAGES.indexOf(stage));
  }

  public String tag() {
    return stage.isEmpty() ? source : source + "." + stage;
  }

  public String shortLabel() {
    return stage.isEmpty() ? source : stage.replace('_', ' ');
  }

  public String label() {
    return stage.isEmpty() ? source : source + ": " + shortLabel();
  }

  @Override
  public int compareTo(SeriesName other) {
    return ORDER.compare(this, other);
  }
}
