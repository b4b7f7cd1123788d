package io.floatvalve.testkit;

import io.floatvalve.Event;
import io.floatvalve.Messaging;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Adds to the failure of a test what is needed to find its cause: {@code explain()} of each {@link
 * Messaging} that it watches, the latest events, and the latest frames of its proxies. It also
 * fails a test if one of the test's threads has ended with an exception.
 *
 * <p>{@code FailureReportExtension} begins a report for each test on a broker. Tests run side by
 * side, so a report belongs to the thread of its test, and to all threads that this thread starts.
 */
public final class FailureReport {
  private static final InheritableThreadLocal<@Nullable Report> CURRENT =
      new InheritableThreadLocal<>();

  private FailureReport() {}

  /** Adds {@code explain()} of this object to the report of the running test. */
  public static <M extends Messaging> M watch(M messaging) {
    add("explain()", () -> List.of(messaging.explain()));
    return messaging;
  }

  /** Returns a listener that adds its events to the report of the running test. */
  public static Consumer<Event> eventListener() {
    Queue<Event> events = new ConcurrentLinkedQueue<>();
    add("events", () -> List.copyOf(events));
    return events::add;
  }

  /** Adds a section to the report of the running test. Does nothing outside of a test. */
  public static void add(String title, Supplier<List<?>> lines) {
    Report report = CURRENT.get();
    if (report != null) {
      report.sections.add(new Section(title, lines));
    }
  }

  /** Writes the report of the running test, before the test closes what the report describes. */
  static void writeNow() {
    Report report = CURRENT.get();
    if (report != null) {
      report.text();
    }
  }

  private static void threadFailed(Thread thread, Throwable failure) {
    AssertionError error = new AssertionError("thread " + thread.getName() + " failed", failure);
    error.printStackTrace();
    Report report = CURRENT.get();
    if (report != null) {
      report.failedThreads.add(error);
    }
  }

  /** Gives the calling thread a report for this test, unless it has one. */
  static void begin(String test) {
    Report report = CURRENT.get();
    if (report == null || !report.test.equals(test)) {
      Thread.setDefaultUncaughtExceptionHandler(FailureReport::threadFailed);
      CURRENT.set(new Report(test));
    }
  }

  static void attachTo(Throwable failure) {
    Report report = CURRENT.get();
    if (report != null && !report.sections.isEmpty()) {
      AssertionError details = new AssertionError("the state at the failure\n" + report.text());
      details.setStackTrace(new StackTraceElement[0]);
      failure.addSuppressed(details);
    }
  }

  static void end() {
    Report report = CURRENT.get();
    CURRENT.remove();
    if (report != null) {
      report.sections.clear(); // threads that outlive the test still refer to the report
      AssertionError failedThread = report.failedThreads.peek();
      if (failedThread != null) {
        throw failedThread;
      }
    }
  }

  private record Section(String title, Supplier<List<?>> lines) {
    private static final int MAX_LINES = 100;

    void appendTo(StringBuilder text) {
      text.append("--- ").append(title).append('\n');
      try {
        List<?> all = lines.get();
        for (Object line : all.subList(Math.max(0, all.size() - MAX_LINES), all.size())) {
          text.append(line).append('\n');
        }
      } catch (RuntimeException e) {
        text.append("not available: ").append(e).append('\n');
      }
    }
  }

  private static final class Report {
    final String test;
    final Queue<Section> sections = new ConcurrentLinkedQueue<>();
    final Queue<AssertionError> failedThreads = new ConcurrentLinkedQueue<>();
    private @Nullable String text;

    Report(String test) {
      this.test = test;
    }

    synchronized String text() {
      if (text == null) {
        StringBuilder all = new StringBuilder();
        sections.forEach(section -> section.appendTo(all));
        text = all.toString();
      }
      return text;
    }
  }
}
