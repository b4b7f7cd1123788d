package io.floatvalve.faults.deployments;

import io.floatvalve.faults.deployments.Deployment.Calls;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The handler that all instances of a service call. Thread-safe. */
final class Work {
  enum Phase {
    DEPLOYING,
    /** Calls take as long as before, but none fails. */
    DEPLOYED,
    /** Calls take no time, so that the episode ends. */
    CATCHING_UP
  }

  @SuppressWarnings("ArrayRecordComponent") // never compared or changed
  record Item(byte[] payload, Map<String, ?> headers) {
    int number() {
      return Messages.number(payload);
    }
  }

  final Pauses pauses = new Pauses();
  private final Deployment deployment;
  private final Source source;
  private final Ledger ledger;
  private final BitSet failed = new BitSet();
  private final BitSet handled = new BitSet();
  private final Map<String, Integer> latestOfSequence = new HashMap<>();
  private final List<Integer> overtaken = new ArrayList<>();
  private volatile Phase phase = Phase.DEPLOYING;

  Work(Deployment deployment, Source source, Ledger ledger) {
    this.deployment = deployment;
    this.source = source;
    this.ledger = ledger;
  }

  void enter(Phase next) {
    phase = next;
  }

  synchronized void confirmed(int number) {
    ledger.confirmed(number);
    if (!handled.get(number)) {
      pauses.dueIn(number, Duration.ZERO);
    }
  }

  /** Handles a message or a batch. Returns false if the call has failed, for all its messages. */
  boolean call(int instance, List<Item> items) {
    int first = items.get(0).number();
    pauses.callBegan(instance, first);
    try {
      if (phase != Phase.CATCHING_UP) {
        Thread.sleep(deployment.millisOfCall(instance, first));
      }
      if (fails(first)) {
        items.forEach(each -> pauses.dueIn(each.number(), Deployment.RETRY_DELAY));
        return false;
      }
      items.forEach(this::record);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    } finally {
      pauses.callEnded(instance);
    }
  }

  private synchronized boolean fails(int number) {
    boolean bad = deployment.calls() == Calls.SOME_FAIL && number % 17 == 0 && !failed.get(number);
    if (bad) {
      failed.set(number);
    }
    return phase == Phase.DEPLOYING && (bad || deployment.calls() == Calls.ALL_FAIL);
  }

  private synchronized void record(Item item) {
    int number = item.number();
    String sequence = source.sequenceOf(number);
    if (sequence != null
        && latestOfSequence.merge(sequence, number, Math::max) > number
        && !handled.get(number)) {
      overtaken.add(number);
    }
    handled.set(number);
    pauses.handled(number);
    ledger.handled(item.payload(), item.headers());
  }

  /** Returns the messages whose first success came after that of a later one in their sequence. */
  synchronized List<Integer> overtaken() {
    return List.copyOf(overtaken);
  }
}
