package shop;

import static java.util.Collections.nCopies;
import static shop.CaseListener.BAD;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * What has become of the messages of a {@link CaseRun}.
 *
 * @param flow how far the good messages got, before any alarm ended
 * @param ended whether nothing was left to deliver or to acknowledge
 * @param handled the IDs of the messages whose calls have succeeded, in their order
 * @param stored the IDs in each queue that has messages, or that the application has not declared
 */
record CaseOutcome(
    boolean switched,
    Flow flow,
    boolean ended,
    List<String> handled,
    Map<String, List<String>> stored,
    List<Map<String, String>> goodCalls,
    List<Map<String, String>> badCalls) {

  enum Flow {
    WAITING,
    UNACKNOWLEDGED,
    ACKNOWLEDGED
  }

  static final String STANDSTILL = "good messages: WAITING instead of ACKNOWLEDGED";
  static final String LOSS = "the bad message is lost, and the application has not asked for that";

  /** Returns where the message is, such as {@code handled}, {@code QUEUE.dead} or {@code lost}. */
  private String endOf(String id) {
    List<String> places = new ArrayList<>(nCopies(Collections.frequency(handled, id), "handled"));
    stored.forEach((queue, ids) -> places.addAll(nCopies(Collections.frequency(ids, id), queue)));
    return places.isEmpty() ? "lost" : String.join(" and ", places);
  }

  /** Returns what must not happen on any container. */
  List<String> violations(ListenerCase row) {
    List<String> found = new ArrayList<>();
    compare("good messages", flow, Flow.ACKNOWLEDGED, found);
    compare("comes to rest", ended, true, found);
    compare("good messages handled", goodHandled(), CaseQueues.GOOD, found);
    if (endOf(BAD).equals("lost") && !row.acceptsLoss()) {
      found.add(LOSS);
    }
    return found;
  }

  /** Returns how this outcome of a switched listener differs from that on Spring's container. */
  List<String> differencesFrom(CaseOutcome spring) {
    List<String> found = new ArrayList<>();
    compare("runs on Floatvalve", switched, true, found);
    for (String id : CaseQueues.GOOD) {
      compare(id + " message ends", endOf(id), spring.endOf(id), found);
    }
    compare("bad message ends", endOf(BAD), spring.endOf(BAD), found);
    compare("calls for the bad message", badCalls.size(), spring.badCalls.size(), found);
    compare("unused queues", unusedQueues(), spring.unusedQueues(), found);
    compareHeaders(goodCalls, spring.goodCalls, found);
    compareHeaders(badCalls, spring.badCalls, found);
    return found.stream().distinct().toList();
  }

  private List<String> goodHandled() {
    return handled.stream().filter(id -> !id.equals(BAD)).toList();
  }

  private List<String> unusedQueues() {
    return stored.keySet().stream().filter(queue -> stored.get(queue).isEmpty()).toList();
  }

  /** Compares the calls that both have made, and reports the first difference of each header. */
  private static void compareHeaders(
      List<Map<String, String>> ours, List<Map<String, String>> springs, List<String> found) {
    Set<String> names = new TreeSet<>();
    Stream.concat(ours.stream(), springs.stream()).forEach(call -> names.addAll(call.keySet()));
    for (String name : names) {
      for (int i = 0; i < Math.min(ours.size(), springs.size()); i++) {
        String seen = ours.get(i).getOrDefault(name, "missing");
        String expected = springs.get(i).getOrDefault(name, "missing");
        if (!seen.equals(expected)) {
          compare("header " + name, seen, expected, found);
          break;
        }
      }
    }
  }

  private static void compare(String what, Object ours, Object expected, List<String> found) {
    if (!ours.equals(expected)) {
      found.add(what + ": " + ours + " instead of " + expected);
    }
  }
}
