package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageHandler;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Records the calls of handlers for {@link TestMessages}. Thread-safe. */
final class HandlerRecorder {
  /**
   * One call of a handler.
   *
   * @param text the text of the message
   * @param attempt the attempt number that the handler was given, from 1
   * @param startedNanos the {@link System#nanoTime} at which the call started
   */
  record Call(String text, int attempt, boolean redelivered, long startedNanos) {}

  private final List<Call> calls = new ArrayList<>(); // guarded by this
  private final Map<String, Integer> running = new HashMap<>(); // by key; guarded by this
  private final List<String> overlapping = new ArrayList<>(); // guarded by this
  private int runningCount; // guarded by this
  private int maxRunningCount; // guarded by this
  private int returned; // guarded by this

  /** Returns a handler that records each call, and then calls the given handler. */
  MessageHandler<String> record(MessageHandler<String> handler) {
    return delivery -> {
      String text = recordStart(delivery);
      try {
        handler.handle(delivery);
      } finally {
        recordReturn(text);
      }
    };
  }

  /** Records that a handler starts. Returns the text of the message. */
  synchronized String recordStart(Delivery<String> delivery) {
    String text = delivery.value();
    calls.add(new Call(text, delivery.attempt(), delivery.redelivered(), System.nanoTime()));
    if (running.merge(TestMessages.key(text), 1, Integer::sum) > 1) {
      overlapping.add(text);
    }
    runningCount++;
    maxRunningCount = Math.max(maxRunningCount, runningCount);
    return text;
  }

  /** Records that a handler has returned. */
  synchronized void recordReturn(String text) {
    running.merge(TestMessages.key(text), -1, Integer::sum);
    runningCount--;
    returned++;
  }

  /** Returns all calls in the order in which they started. */
  synchronized List<Call> calls() {
    return List.copyOf(calls);
  }

  /** Returns the calls for the message with this text. */
  List<Call> calls(String text) {
    return calls().stream().filter(call -> call.text().equals(text)).toList();
  }

  /**
   * Returns the payload that each call of the handler received, in the order in which the calls
   * started.
   */
  List<String> texts() {
    return calls().stream().map(Call::text).toList();
  }

  /** Returns the payloads of the handled messages with this key. */
  List<String> texts(String key) {
    return texts().stream().filter(text -> TestMessages.key(text).equals(key)).toList();
  }

  /** Returns how many handlers have started. */
  synchronized int started() {
    return calls.size();
  }

  /** Returns how many handlers have returned. */
  synchronized int returned() {
    return returned;
  }

  /** Returns how many different messages were handled. */
  int distinctMessages() {
    return new HashSet<>(texts()).size();
  }

  /** Returns how many handlers are running. */
  synchronized int running() {
    return runningCount;
  }

  /** Returns the largest number of handlers that ran at the same time. */
  synchronized int maxRunning() {
    return maxRunningCount;
  }

  /** Returns how often a handler was called for a message that had been handled before. */
  int repeatedCalls() {
    return started() - distinctMessages();
  }

  /**
   * Checks that each of these messages was handled exactly once, and that no other message was
   * handled.
   */
  void assertHandledOnce(Collection<Message> messages) {
    List<String> texts = texts();
    Set<String> expected = TestMessages.texts(messages);
    assertAllHandled(messages);
    assertThat(texts).as("handled messages").hasSize(expected.size());
  }

  /**
   * Checks that each of these messages was handled at least once, and that no other message was
   * handled.
   */
  void assertAllHandled(Collection<Message> messages) {
    Set<String> missing = TestMessages.texts(messages);
    Set<String> unknown = new HashSet<>(texts());
    missing.removeAll(unknown);
    assertThat(missing).as("messages that were never handled").isEmpty();
    unknown.removeAll(TestMessages.texts(messages));
    assertThat(unknown).as("messages handled, but never published").isEmpty();
  }

  /** Checks that no two messages with the same key were handled at the same time. */
  void assertOneHandlerPerKey() {
    synchronized (this) {
      assertThat(overlapping)
          .as("calls that started while a message with the same key was being handled")
          .isEmpty();
    }
  }

  /** Checks that messages with the same key were handled in order. Ignores redelivered messages. */
  void assertKeyOrder() {
    Map<String, Integer> last = new LinkedHashMap<>();
    for (String text : new LinkedHashSet<>(texts())) {
      Integer before = last.put(TestMessages.key(text), TestMessages.number(text));
      assertThat(before == null ? -1 : before)
          .as("number of the message that was handled before %s", text)
          .isLessThan(TestMessages.number(text));
    }
  }

  /** Checks that a message was handled again only if the broker had redelivered it. */
  void assertRepeatedOnlyIfRedelivered() {
    Set<String> seen = new HashSet<>();
    for (Call call : calls()) {
      if (!seen.add(call.text())) {
        assertThat(call.redelivered()).as("%s was a redelivery", call).isTrue();
      }
    }
  }
}
