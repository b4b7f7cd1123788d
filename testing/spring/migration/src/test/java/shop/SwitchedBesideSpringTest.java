package shop;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.ListenerCase.Admin.ADMIN_URI;
import static shop.ListenerCase.Admin.NO_ADMIN_URI;
import static shop.ListenerCase.Broker.HEALTHY;
import static shop.ListenerCase.DeadLetters.BY_ARGUMENT;
import static shop.ListenerCase.DeadLetters.BY_POLICY;
import static shop.ListenerCase.DeadLetters.LOOP_BY_POLICY;
import static shop.ListenerCase.DeadLetters.NONE;
import static shop.ListenerCase.Failure.ONCE;
import static shop.ListenerCase.QueueKind.CLASSIC;
import static shop.ListenerCase.QueueKind.QUORUM;
import static shop.ListenerCase.User.ALL_PERMISSIONS;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.Pairwise;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggingSystem;
import shop.CaseRunner.Outcomes;

/**
 * Runs the application of each {@link ListenerCase} on Spring's container and on Floatvalve's.
 * Whatever differs, and each message that is lost, must be in {@link ListenerRules} or {@link
 * ListenerFaults}. Each of their entries must still occur in all of its cases.
 */
@NeedsRabbit(ownProcess = true)
final class SwitchedBesideSpringTest {
  private static final List<KnownDifference> KNOWN =
      Stream.concat(ListenerRules.ALL.stream(), ListenerFaults.ALL.stream()).toList();

  /** Each pair of values, the most common applications, and a case for each known difference. */
  private static Set<ListenerCase> usualCases() {
    List<ListenerCase> all = ListenerCase.all();
    Set<ListenerCase> chosen =
        new LinkedHashSet<>(Pairwise.choose(all, ListenerCase::values, 1, Integer.MAX_VALUE));
    all.stream().filter(SwitchedBesideSpringTest::isCommon).forEach(chosen::add);
    for (KnownDifference each : KNOWN) {
      if (chosen.stream().noneMatch(each.cases())) {
        all.stream().filter(each.cases()).findFirst().ifPresent(chosen::add);
      }
    }
    return chosen;
  }

  /** Most differences need three or more values together, so pairs alone would miss them. */
  private static boolean isCommon(ListenerCase row) {
    boolean withoutAdmin =
        row.has(NO_ADMIN_URI)
            && row.has(CLASSIC, QUORUM)
            && row.has(NONE, BY_ARGUMENT, LOOP_BY_POLICY);
    return row.hasAll(ALL_PERMISSIONS, HEALTHY)
        && (withoutAdmin || row.hasAll(ADMIN_URI, QUORUM, LOOP_BY_POLICY));
  }

  @Test
  void usualCases_containEachPairOfValues_andEachKnownDifference() {
    Set<ListenerCase> usual = usualCases();

    assertThat(pairs(usual)).containsAll(pairs(ListenerCase.all())).hasSize(209);
    assertThat(KNOWN)
        .allSatisfy(each -> assertThat(usual).as(each.reason()).anyMatch(each.cases()));
  }

  private static Set<String> pairs(Collection<ListenerCase> rows) {
    return rows.stream().flatMap(row -> Pairwise.pairs(row.values()).stream()).collect(toSet());
  }

  @Test
  void manual_namesEachRule() throws IOException {
    String manual = Files.readString(Path.of("../../../../docs/from-spring-rabbit.md"));

    assertThat(ListenerRules.ALL.stream().map(KnownDifference::reason)).allMatch(manual::contains);
  }

  @Test
  void usualCases_differFromSpringOnlyAsListed() throws Exception {
    assertNoSurprise(usualCases());
  }

  @Test
  @Tag("long")
  @Timeout(20 * 60)
  void otherCases_differFromSpringOnlyAsListed() throws Exception {
    List<ListenerCase> others = new ArrayList<>(ListenerCase.all());
    others.removeAll(usualCases());

    assertNoSurprise(others);
  }

  private static void assertNoSurprise(Collection<ListenerCase> rows) throws Exception {
    List<String> surprises = new ArrayList<>();
    setLogLevel(LogLevel.OFF); // or there would be thousands of stack traces
    try (var broker = new CaseBroker()) {
      var runner = new CaseRunner(broker, row -> isKnown(row, CaseOutcome.STANDSTILL));
      // The first request for a policy loads classes, which can take longer than a listener waits.
      runner.run(
          List.of(new ListenerCase(QUORUM, BY_POLICY, ONCE, ALL_PERMISSIONS, ADMIN_URI, HEALTHY)));
      runner.run(rows).forEach((row, outcomes) -> surprises.addAll(surprises(row, outcomes)));
    } finally {
      setLogLevel(null);
    }
    assertThat(surprises).withFailMessage(() -> "\n" + String.join("\n", surprises)).isEmpty();
  }

  private static List<String> surprises(ListenerCase row, Outcomes outcomes) {
    List<String> report = new ArrayList<>(outcomes.switched().violations(row));
    report.addAll(outcomes.switched().differencesFrom(outcomes.spring()));
    Stream<String> unlisted = report.stream().filter(line -> !isKnown(row, line));
    Stream<String> gone =
        KNOWN.stream()
            .filter(each -> each.cases().test(row))
            .filter(each -> report.stream().noneMatch(line -> each.explains(row, line)))
            .map(each -> "listed, but no longer occurs: " + each.reason());
    return Stream.concat(unlisted, gone).map(line -> row + ": " + line).toList();
  }

  private static boolean isKnown(ListenerCase row, String line) {
    return KNOWN.stream().anyMatch(each -> each.explains(row, line));
  }

  private static void setLogLevel(LogLevel level) {
    var logging = LoggingSystem.get(SwitchedBesideSpringTest.class.getClassLoader());
    List.of("org.springframework", "io.floatvalve")
        .forEach(name -> logging.setLogLevel(name, level));
  }
}
