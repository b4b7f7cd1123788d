package io.floatvalve.benchmarks.flow;

import java.util.List;

/** The results of one case: those of the references, and last that of the candidate. */
record Row(String name, double idealSeconds, List<Result> results) {
  Result candidate() {
    return results.get(results.size() - 1);
  }

  /**
   * Returns the speed of the candidate as a share of that of the best reference. If no reference
   * has finished, the ideal replaces it, so that a fault which slows all of them shows.
   */
  double ratio() {
    double best =
        results.stream()
            .limit(results.size() - 1L)
            .filter(each -> each.progress() == 1)
            .mapToDouble(Result::seconds)
            .min()
            .orElse(idealSeconds);
    return best / candidate().seconds();
  }

  boolean isCorrect() {
    return results.stream().allMatch(each -> each.violations().isEmpty());
  }
}
