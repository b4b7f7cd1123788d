package io.floatvalve.internal.health;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The stack of a running handler, shortened to a few lines for {@code explain}.
 *
 * <p>It knows what calls a handler, but none of the libraries that a handler calls. Classes count
 * as one library if their packages begin with the same two names. Of each library, it keeps the
 * method that was called from outside. For example, 60 frames become {@code
 * HikariPool.getConnection}, {@code JdbcTemplate.update} and {@code Billing.handle}.
 *
 * @param place the method of the innermost library, or of the JDK if the application calls it
 *     directly
 * @param lines the remaining frames, from that method to the handler's own
 */
public record HandlerStack(String place, boolean waits, List<String> lines) {
  private static final int MAX_CALLS = 5;

  /** Interceptors and advices run outside the innermost of these classes. */
  private static final Pattern CALLER =
      Pattern.compile(
          "io\\.floatvalve\\.internal\\.consume\\.handle\\.(HandlerChain|BatchAttempts|BatchCall)"
              + "|io\\.floatvalve\\.rabbitmq\\.Replier"
              + "|org\\.springframework\\..*\\.AbstractMessageListenerContainer");

  private static final Pattern FRAMEWORK =
      Pattern.compile("(io\\.floatvalve\\.(\\w+\\.)?internal|org\\.springframework)\\..*");
  private static final Pattern JDK = Pattern.compile("(javax?|jdk|sun|com\\.sun)\\..*");
  private static final Pattern PROXY = Pattern.compile("\\$\\$\\w*CGLIB.*|.*\\.\\$Proxy\\d+");

  /**
   * Returns nothing if the thread has left its handler.
   *
   * @param runnable whether the thread has that state, as it also does while it reads from a socket
   */
  public static Optional<HandlerStack> of(StackTraceElement[] stack, boolean runnable) {
    List<StackTraceElement> frames = fromHandler(stack);
    if (frames.isEmpty()) {
      return Optional.empty();
    }
    List<StackTraceElement> calls = calls(frames);
    StackTraceElement own = frames.get(0);
    List<String> lines = new ArrayList<>();
    calls.stream().limit(MAX_CALLS).forEach(each -> lines.add("at " + describe(each)));
    lines.add("in the handler " + describe(own));
    StackTraceElement place = calls.isEmpty() ? own : calls.get(0);
    return Optional.of(
        new HandlerStack(
            className(place).replaceFirst(".*\\.", "") + "." + place.getMethodName(),
            !runnable || stack[0].isNativeMethod(),
            lines));
  }

  /** Says where most of the handlers are, and how most of those got there. */
  public static List<String> summarize(List<HandlerStack> samples) {
    if (samples.isEmpty()) {
      return List.of();
    }
    List<HandlerStack> most = commonest(samples, HandlerStack::place);
    HandlerStack shown = commonest(most, HandlerStack::lines).get(0);
    String headline =
        most.size()
            + " of "
            + TextFormat.count(samples.size(), "sampled handler")
            + (shown.waits ? " wait" : " run")
            + (most.size() == 1 ? "s in " : " in ")
            + shown.place;
    return Stream.concat(Stream.of(headline), shown.lines.stream().map(line -> "  " + line))
        .toList();
  }

  private static List<HandlerStack> commonest(
      List<HandlerStack> samples, Function<HandlerStack, Object> key) {
    return Collections.max(
        samples.stream().collect(groupingBy(key, LinkedHashMap::new, toList())).values(),
        Comparator.comparingInt(List::size));
  }

  /** Returns the handler's own method, followed by what it has called. */
  private static List<StackTraceElement> fromHandler(StackTraceElement[] stack) {
    List<StackTraceElement> frames = new ArrayList<>();
    for (StackTraceElement each : stack) {
      if (is(CALLER, each)) {
        Collections.reverse(frames);
        return frames.subList(ownMethod(frames), frames.size());
      } else if (!each.getClassName().contains("$$Lambda")) {
        frames.add(each);
      }
    }
    return List.of();
  }

  private static int ownMethod(List<StackTraceElement> frames) {
    for (int i = 0; i < frames.size(); i++) {
      if (isProxy(frames.get(i))) {
        return targetOf(frames, i);
      } else if (mayBeApplication(frames.get(i))) {
        return i;
      }
    }
    return 0; // the handler is a reference to a method of the JDK or of a framework
  }

  /** Returns the proxy itself if it has not called its target, as when it begins a transaction. */
  private static int targetOf(List<StackTraceElement> frames, int proxy) {
    for (int i = proxy + 1; i < frames.size(); i++) {
      if (mayBeApplication(frames.get(i)) && haveSameName(frames.get(i), frames.get(proxy))) {
        return i;
      }
    }
    return proxy;
  }

  /** Returns one frame for each change of library after the first frame, the innermost first. */
  private static List<StackTraceElement> calls(List<StackTraceElement> frames) {
    StackTraceElement own = frames.get(0);
    List<StackTraceElement> calls = new ArrayList<>();
    int last = 0;
    for (int i = 1; i < frames.size(); i++) {
      StackTraceElement each = frames.get(i);
      if (is(JDK, each)) {
        continue;
      }
      if (calls.isEmpty() || !haveSameLibrary(each, frames.get(last))) {
        calls.add(0, each);
      } else if (haveSameLibrary(each, own) || haveSameName(each, calls.get(0))) {
        calls.set(0, each); // the application's last line, or the method behind a facade
      }
      last = i;
    }
    if (haveSameLibrary(frames.get(last), own) && last + 1 < frames.size()) {
      calls.add(0, frames.get(last + 1));
    }
    return calls;
  }

  private static boolean haveSameName(StackTraceElement a, StackTraceElement b) {
    return a.getMethodName().equals(b.getMethodName());
  }

  private static boolean haveSameLibrary(StackTraceElement a, StackTraceElement b) {
    return library(a).equals(library(b));
  }

  private static List<String> library(StackTraceElement frame) {
    List<String> names = List.of(frame.getClassName().split("\\.", -1));
    return names.subList(0, Math.min(2, names.size() - 1));
  }

  private static boolean mayBeApplication(StackTraceElement frame) {
    return !is(JDK, frame) && !is(FRAMEWORK, frame) && !isProxy(frame);
  }

  private static boolean is(Pattern classes, StackTraceElement frame) {
    return classes.matcher(frame.getClassName()).matches();
  }

  private static boolean isProxy(StackTraceElement frame) {
    return PROXY.matcher(frame.getClassName()).find();
  }

  /** Is empty for the proxy of an interface, whose name does not tell its target. */
  private static String className(StackTraceElement frame) {
    return PROXY.matcher(frame.getClassName()).replaceFirst("");
  }

  private static String describe(StackTraceElement frame) {
    String type = className(frame);
    String method = (type.isEmpty() ? "" : type + ".") + frame.getMethodName();
    if (isProxy(frame)) {
      return method + ", before or after its own code";
    }
    return frame.getLineNumber() < 0 || frame.getFileName() == null
        ? method
        : method + "(" + frame.getFileName() + ":" + frame.getLineNumber() + ")";
  }
}
