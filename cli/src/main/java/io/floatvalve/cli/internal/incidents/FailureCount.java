package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.SeriesName.Subset;

/** How many of the calls or messages of an incident have failed in one way. */
record FailureCount(Subset way, long failed, long attempts) {
  static boolean isKnownFor(Incident incident) {
    return incident.kind().hasFailedCalls() || incident.kind() == Kind.RETURNED;
  }

  FailureCount plus(FailureCount other) {
    return new FailureCount(way, failed + other.failed, attempts + other.attempts);
  }

  /** Takes the number of consumers or publishers whose failures were counted. */
  String describe(int owners) {
    String share = Html.count(failed) + " of " + Html.count(Math.max(failed, attempts));
    return switch (way) {
      case OUTAGE_FAILURES ->
          "%s calls reported an outage (backOffOn), so the %s backed off"
              .formatted(Html.count(failed), owners > 1 ? "consumers" : "consumer");
      case DECODING_FAILURES -> share + " deliveries could not be decoded";
      case RETURNED_MESSAGES -> share + " messages were returned";
      default -> share + " calls failed";
    };
  }
}
