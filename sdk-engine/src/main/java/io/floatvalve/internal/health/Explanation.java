package io.floatvalve.internal.health;

import io.floatvalve.Health;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.health.rules.ConsumerRules;
import io.floatvalve.internal.health.rules.PublisherRules;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The diagnosis of one publisher or consumer: its state, its problems and its measurements. {@code
 * Messaging.explain} prints it, and {@code Messaging.health} lists its findings. It contains names
 * of queues and ids of messages, and never a payload or a secret. A key has a line of its own, so
 * that it can be left out of every text that does not go to the caller of {@code explain}.
 *
 * @param displayName the name for health reports, such as {@code consumer 'orders'}
 * @param findings the problems, with the most likely cause first
 * @param facts measurements, each on a line of its own. They are formatted only on demand, because
 *     health checks do not read them
 */
public record Explanation(
    String displayName, FlowState state, List<Finding> findings, Supplier<List<Fact>> facts) {
  private static final String KEY_LINE = "    Key: ";

  public Explanation {
    findings = List.copyOf(findings);
  }

  public static Explanation of(ConsumerSnapshot snapshot) {
    return new Explanation(
        snapshot.displayName(),
        ConsumerRules.state(snapshot),
        ConsumerRules.find(snapshot),
        () -> Facts.of(snapshot));
  }

  public static Explanation of(PublisherSnapshot snapshot) {
    return new Explanation(
        snapshot.displayName(),
        PublisherRules.state(snapshot),
        PublisherRules.find(snapshot),
        () -> Facts.of(snapshot));
  }

  public static List<String> findingCodes(ConsumerSnapshot snapshot) {
    return ConsumerRules.find(snapshot).stream().map(Finding::code).toList();
  }

  /** Returns a copy with one more problem, which explains the others. */
  public Explanation withCause(Finding cause) {
    List<Finding> all = new ArrayList<>(findings);
    all.removeIf(each -> each.code().equals("stalled-for-unknown-reason"));
    all.add(0, cause);
    return new Explanation(displayName, state, all, facts);
  }

  /** Returns the first finding with one of these codes. */
  public Optional<Finding> find(String... codes) {
    return findings.stream().filter(each -> List.of(codes).contains(each.code())).findFirst();
  }

  /** Returns the first finding while no message is processed. */
  public Optional<Finding> causeOfStall() {
    return state == FlowState.STALLED ? findings.stream().findFirst() : Optional.empty();
  }

  /** Returns a copy in which one of the findings has further lines. */
  public Explanation withEvidence(Finding finding, List<String> lines) {
    List<Finding> all = new ArrayList<>(findings);
    all.set(all.indexOf(finding), finding.withEvidence(lines));
    return new Explanation(displayName, state, all, facts);
  }

  public Explanation withFact(String name, String value) {
    return new Explanation(
        displayName,
        state,
        findings,
        () -> Stream.concat(Stream.of(new Fact(name, value)), facts.get().stream()).toList());
  }

  public List<Health.Finding> healthFindings() {
    return findings.stream().map(each -> each.toHealth(displayName)).toList();
  }

  /**
   * Returns the text for the publishers and consumers of one broker, as {@code explain} shows it.
   * Problems come first, beginning with the {@code shared} ones, which concern no single publisher
   * or consumer.
   */
  public static String text(String broker, List<Health.Finding> shared, List<Explanation> all) {
    StringBuilder text =
        new StringBuilder(
                all.isEmpty() ? "0 publishers and consumers: idle" : Printable.text(broker))
            .append('\n');
    for (Health.Finding each : shared) {
      text.append(Printable.text(each.source()))
          .append(":\n  PROBLEM: ")
          .append(Printable.text(each.problem()))
          .append("\n    What to do: ")
          .append(Printable.text(each.advice()))
          .append('\n');
    }
    all.stream()
        .sorted(
            Comparator.comparing((Explanation each) -> each.findings.isEmpty())
                .thenComparing(Explanation::displayName))
        .forEach(each -> text.append(each.textWithKeys()));
    return text.toString();
  }

  /** Removes the keys from the text of {@code Messaging.explain}. */
  public static String withoutKeys(String text) {
    return text.replaceAll("(?md)^" + KEY_LINE + ".*\n", "");
  }

  /** Returns the text for the log. */
  public String text() {
    return withoutKeys(textWithKeys());
  }

  /** Names, keys and message ids may contain line breaks, so they are escaped. */
  private String textWithKeys() {
    StringBuilder text = new StringBuilder();
    text.append(
            Printable.text(
                displayName.substring(0, 1).toUpperCase(Locale.ROOT) + displayName.substring(1)))
        .append(": ")
        .append(words(state))
        .append('\n');
    for (Finding each : findings) {
      text.append("  PROBLEM: ").append(Printable.text(each.what())).append('\n');
      if (!each.key().isEmpty()) {
        text.append(KEY_LINE).append(Printable.shortText(each.key())).append('\n');
      }
      each.evidence()
          .forEach(
              line ->
                  text.append(line.startsWith(" ") ? "      " : "    - ")
                      .append(Printable.text(line))
                      .append('\n'));
      text.append("    What to do: ").append(Printable.text(each.remedy())).append('\n');
    }
    for (Fact each : facts.get()) {
      text.append(
          String.format(Locale.ROOT, "  %-15s %s\n", each.name(), Printable.text(each.value())));
    }
    return text.toString();
  }

  private String words(FlowState state) {
    return switch (state) {
      case FLOWING -> findings.isEmpty() ? "working" : "working, with problems";
      case IDLE -> "idle";
      case STANDBY -> "standby, while another consumer is the active one";
      case STALLED -> "STALLED, messages wait and none is processed";
      case WAITING -> "paused, or without a handler";
      case DISCONNECTED -> "NOT CONNECTED";
      case ENDING -> "closing or closed";
    };
  }

  @Override
  public String toString() {
    return text();
  }
}
