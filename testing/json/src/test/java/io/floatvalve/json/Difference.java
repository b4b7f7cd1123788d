package io.floatvalve.json;

import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** A case in which a codec breaks one of its promises. */
record Difference(Promise promise, Ours way, Sample sample, String peer, Outcome outcome) {
  enum Promise {
    /** What we publish comes back equal, or publishing throws. */
    ROUND_TRIP,
    /** What a peer brings back whole, we do too. */
    AS_GOOD_AS_THE_PEER,
    /** We read the messages of a peer, if it can read them itself. */
    READS_THE_PEER,
    /** A peer with the same version of Jackson reads our messages, if it can read its own. */
    READ_BY_THE_PEER,
    /** A missing field keeps its initial value, if it does with a peer. */
    INITIAL_VALUES
  }

  boolean hasAny(Enum<?>... parts) {
    Set<Enum<?>> own = sample.parts();
    return Stream.of(parts).anyMatch(own::contains);
  }

  boolean isOf(String... simpleNames) {
    return List.of(simpleNames).contains(sample.type().getSimpleName());
  }

  boolean says(String text) {
    return outcome.detail().contains(text);
  }

  boolean ends(Outcome.End end) {
    return outcome.end() == end;
  }
}
