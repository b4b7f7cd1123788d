package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.compare.RowResults.Verdict;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/**
 * Presents the results of a comparison.
 *
 * <p>If this code crashes, or loses, reorders or dead-letters a message, or reports no outcome for
 * it, a line says so even if the release does the same.
 */
record Summary(String release, List<RowResults> rows) {
  static final int WORSE = 1;
  static final int NOT_MEASURED = 2;

  int exitCode() {
    if (count(Verdict.WORSE) > 0 || behindPlain() > 0) {
      return WORSE;
    }
    boolean broken = rows.stream().flatMap(each -> each.runs().stream()).anyMatch(Run::broken);
    return broken ? NOT_MEASURED : 0;
  }

  String text(boolean allFigures) {
    List<String> lines = new ArrayList<>();
    for (RowResults each : rows) {
      for (Figure figure : Figure.values()) {
        if (allFigures || each.verdict(figure) != Verdict.SAME || each.isBehindPlain(figure)) {
          lines.add(line(each, figure));
        }
      }
    }
    if (!lines.isEmpty()) {
      lines.add(0, "| row | figure | " + release + " | this code | plain client | |");
      lines.add(1, "| --- ".repeat(6) + "|");
      lines.add("");
    }
    rows.forEach(each -> lines.addAll(warnings(each)));
    lines.add(
        "Rows compared with %s: %s. With a worse figure: %s. With a better figure: %s. Behind the plain client: %s."
            .formatted(
                release, rows.size(), count(Verdict.WORSE), count(Verdict.BETTER), behindPlain()));
    return String.join("\n", lines) + "\n";
  }

  private long behindPlain() {
    return rows.stream().filter(RowResults::isBehindPlain).count();
  }

  private long count(Verdict verdict) {
    return rows.stream().filter(each -> each.has(verdict)).count();
  }

  /** Names the failures that are no difference, for example because the release has them too. */
  private static List<String> warnings(RowResults results) {
    List<String> warnings = new ArrayList<>();
    results.runs().stream()
        .filter(Run::broken)
        .forEach(run -> warnings.add("A service has crashed or hung. Its log: " + run.log()));
    results
        .pricePaid()
        .ifPresent(
            price ->
                warnings.add(
                    "%s takes %s ms, and the plain client %s. That is a known price: %s."
                        .formatted(
                            results.row.name,
                            cell(results.range(Contender.THIS_CODE, Figure.TIME)),
                            cell(results.range(Contender.PLAIN_CLIENT, Figure.TIME)),
                            price.reason())));
    for (Figure figure : Figure.values()) {
      if (figure != Figure.CRASHES && !figure.breaksAPromise()) {
        continue;
      }
      RowResults.Range range = results.range(Contender.THIS_CODE, figure);
      if (range != null && range.highest() > 0 && results.verdict(figure) == Verdict.SAME) {
        warnings.add(
            "%s is not worse, but '%s' is %s with this code and %s with the release."
                .formatted(
                    results.row.name,
                    figure.title,
                    cell(range),
                    cell(results.range(Contender.RELEASE, figure))));
      }
    }
    return warnings;
  }

  private static String line(RowResults results, Figure figure) {
    StringJoiner line = new StringJoiner(" | ", "| ", " |").add(results.row.name).add(figure.title);
    for (Contender each : Contender.values()) {
      line.add(cell(results.range(each, figure)));
    }
    String verdict =
        switch (results.verdict(figure)) {
          case SAME -> "";
          case BETTER -> "better";
          case WORSE -> "WORSE";
        };
    if (results.isBehindPlain(figure)) {
      verdict += (verdict.isEmpty() ? "" : ", ") + "BEHIND THE PLAIN CLIENT";
    }
    return line.add(verdict).toString();
  }

  private static String cell(RowResults.@Nullable Range range) {
    if (range == null) {
      return "-";
    }
    return range.lowest() == range.highest()
        ? String.format(Locale.ROOT, "%,d", range.median())
        : String.format(
            Locale.ROOT, "%,d (%,d to %,d)", range.median(), range.lowest(), range.highest());
  }
}
