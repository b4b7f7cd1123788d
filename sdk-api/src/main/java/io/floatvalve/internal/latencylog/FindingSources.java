package io.floatvalve.internal.latencylog;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Reads the current findings for the {@link LatencyLogger}. It gets only their codes, because the
 * texts can contain keys and error messages. Thread-safe.
 */
public final class FindingSources {
  private record Source(String label, Supplier<List<String>> codes) {}

  private final Map<Object, Source> open = new ConcurrentHashMap<>();
  private final Map<Object, Supplier<Map<String, Set<String>>>> outboxes =
      new ConcurrentHashMap<>();

  /** {@code ofMessaging} returns the codes that concern no single publisher or consumer. */
  public FindingSources(Supplier<List<String>> ofMessaging) {
    open.put(ofMessaging, new Source("messaging", ofMessaging));
  }

  public void addPublisher(Object owner, String name, Supplier<List<String>> codes) {
    open.put(owner, new Source(publisher(name), codes));
  }

  /** {@code codes} returns those of each destination, by the name of its publisher. */
  public void addOutbox(Object owner, Supplier<Map<String, Set<String>>> codes) {
    outboxes.put(owner, codes);
  }

  private static String publisher(String name) {
    return "publisher=" + LogLines.nameInTags(name);
  }

  public void addConsumer(Object owner, String name, Supplier<List<String>> codes) {
    open.put(owner, new Source("consumer=" + LogLines.nameInTags(name), codes));
  }

  public void remove(Object owner) {
    open.remove(owner);
    outboxes.remove(owner);
  }

  /** Returns texts such as {@code handlers-busy consumer=billing}. */
  Set<String> current() {
    Set<String> findings = new TreeSet<>();
    for (Source source : open.values()) {
      source.codes.get().forEach(code -> findings.add(code + " " + source.label));
    }
    for (var outbox : outboxes.values()) {
      outbox
          .get()
          .forEach(
              (name, codes) -> codes.forEach(code -> findings.add(code + " " + publisher(name))));
    }
    return findings;
  }
}
