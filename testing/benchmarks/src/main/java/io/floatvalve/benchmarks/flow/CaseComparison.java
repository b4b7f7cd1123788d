package io.floatvalve.benchmarks.flow;

import io.floatvalve.benchmarks.broker.Brokers;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.DoubleAccumulator;

/** Runs one case with each reference prefetch and with the candidate. */
final class CaseComparison {
  /** A slower reference cannot be the best one, so its exact time does not matter. */
  private static final double REFERENCE_TIMES_BEST = 1.3;

  private static final double CANDIDATE_TIMES_BEST = 2.5;

  /** The limit as long as no reference has finished. */
  private static final double TIMES_IDEAL = 5;

  private final Brokers brokers;
  private final FlowCase flowCase;
  private final double ideal;
  private final DoubleAccumulator best = new DoubleAccumulator(Math::min, Double.POSITIVE_INFINITY);

  CaseComparison(Brokers brokers, FlowCase flowCase) {
    this.brokers = brokers;
    this.flowCase = flowCase;
    this.ideal = flowCase.idealSeconds();
  }

  /**
   * Measures the case.
   *
   * @param prefetches those of the references, and last that of the candidate; 0 is the default
   * @param together whether all of them run at the same time
   */
  Row run(List<Integer> prefetches, boolean together) {
    Executor executor = together ? task -> new Thread(task, "run").start() : Runnable::run;
    CountDownLatch prepared = new CountDownLatch(together ? prefetches.size() : 0);
    List<CompletableFuture<Result>> results = new ArrayList<>();
    for (int prefetch : prefetches) {
      boolean reference = results.size() < prefetches.size() - 1;
      results.add(
          CompletableFuture.supplyAsync(() -> runOne(prefetch, reference, prepared), executor));
    }
    return new Row(flowCase.name(), ideal, results.stream().map(CompletableFuture::join).toList());
  }

  private Result runOne(int prefetch, boolean reference, CountDownLatch prepared) {
    try (FlowRun run = new FlowRun(flowCase, prefetch, brokers.get(flowCase.source().broker()))) {
      run.prepare();
      prepared.countDown();
      prepared.await();
      double seconds = run.measure(() -> limitSeconds(reference));
      if (reference) {
        best.accumulate(seconds);
      }
      return run.verify();
    } catch (Exception e) {
      return Result.failed(e);
    } finally {
      prepared.countDown(); // The others must not wait for a run that has failed.
    }
  }

  private double limitSeconds(boolean reference) {
    double seconds = best.get();
    return Double.isInfinite(seconds)
        ? TIMES_IDEAL * ideal
        : seconds * (reference ? REFERENCE_TIMES_BEST : CANDIDATE_TIMES_BEST);
  }
}
