package io.floatvalve.json;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.json.Difference.Promise;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Passes one value through our codecs and their peers, and notes each difference. */
final class Comparison {
  private record Reading(Side side, String json) {}

  private static final byte[] NO_FIELDS = "{}".getBytes(UTF_8);

  private final Sample sample;
  private final Object value;
  private final List<Difference> found = new ArrayList<>();

  /** Most sides write the same JSON, and comparing the values takes most of the time. */
  private final Map<Reading, Outcome> outcomes = new HashMap<>();

  private Comparison(Sample sample, long seed) {
    this.sample = sample;
    this.value = sample.filled(seed);
  }

  static List<Difference> differences(Sample sample, long seed, Map<Ours, Side> lastRelease) {
    Comparison comparison = new Comparison(sample, seed);
    lastRelease.forEach(comparison::compareValues);
    comparison.compareInitialValues();
    return comparison.found;
  }

  private void compareValues(Ours way, Side released) {
    Outcome own = pass(way.side, way.side);
    boolean written = own.end() != Outcome.End.NOT_WRITTEN;
    if (written) {
      expectWhole(Promise.ROUND_TRIP, way, way.side, own);
    }
    for (Side peer : List.of(Peers.PLAIN_2, Peers.PLAIN_3, released)) {
      if (pass(peer, peer).isWhole()) {
        expectWhole(Promise.AS_GOOD_AS_THE_PEER, way, peer, own);
        expectWhole(Promise.READS_THE_PEER, way, peer, pass(peer, way.side));
        if (written && (peer.equals(way.plain) || peer.equals(released))) {
          expectWhole(Promise.READ_BY_THE_PEER, way, peer, pass(way.side, peer));
        }
      }
    }
    if (own.isWhole() && pass(Peers.SNAKE_CASE, Peers.SNAKE_CASE).isWhole()) {
      expectWhole(Promise.READS_THE_PEER, way, Peers.SNAKE_CASE, pass(Peers.SNAKE_CASE, way.side));
    }
  }

  private void compareInitialValues() {
    Object fresh;
    try {
      var constructor = sample.type().getDeclaredConstructor();
      constructor.setAccessible(true);
      fresh = constructor.newInstance();
    } catch (ReflectiveOperationException e) {
      return; // only such a constructor shows the initial values
    }
    for (Side peer : List.of(Peers.PLAIN_2, Peers.PLAIN_3)) {
      if (Outcome.ofReading(NO_FIELDS, peer, fresh).isWhole()) {
        for (Ours way : Ours.values()) {
          Outcome own = Outcome.ofReading(NO_FIELDS, way.side, fresh);
          expectWhole(Promise.INITIAL_VALUES, way, peer, own);
        }
        return;
      }
    }
  }

  private Outcome pass(Side from, Side to) {
    byte[] json;
    try {
      json = from.writer().write(value);
    } catch (Exception e) {
      return new Outcome(Outcome.End.NOT_WRITTEN, e.toString());
    }
    return outcomes.computeIfAbsent(
        new Reading(to, new String(json, UTF_8)), unused -> Outcome.ofReading(json, to, value));
  }

  private void expectWhole(Promise promise, Ours way, Side peer, Outcome outcome) {
    if (!outcome.isWhole()) {
      found.add(new Difference(promise, way, sample, peer.name(), outcome));
    }
  }
}
