package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;
import java.util.stream.Stream;

/**
 * A finding of {@code health()}, as a log names it.
 *
 * @param owner the stage {@code handler} of its consumer, {@code confirm} of its publisher, or
 *     {@link #MESSAGING}
 */
public record LoggedFinding(String code, SeriesName owner) {
  /** The owner of the findings that concern no single publisher or consumer. */
  public static final SeriesName MESSAGING = new SeriesName("the connection", "");

  /** Returns the tags that the publisher or consumer can have. */
  public Stream<String> tags() {
    return Stream.of(Stage.values())
        .map(owner::with)
        .filter(owner::hasSameOwner)
        .map(SeriesName::tag);
  }

  public String label() {
    return code + " of " + (owner.isOfPublisher() ? "the publisher " : "") + owner.source();
  }
}
