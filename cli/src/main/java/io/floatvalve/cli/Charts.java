package io.floatvalve.cli;

import io.floatvalve.cli.Axis.Scale;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** The charts of a run. The baseline, which may be empty, is drawn with dashed lines. */
record Charts(Recording run, Recording baseline) {
  private static final int SPECTRUM_POINTS = 150;
  private static final int MAX_NINES = 6;

  static Chart emptySpectrum() {
    return new Chart("Latency by percentile", "percentile", "ms", Scale.NINES, Scale.LOG);
  }

  /** Draws up to the highest percentile that the number of messages supports. */
  static void drawSpectrum(Chart.Line line, Series series) {
    double nines = Math.min(MAX_NINES, Math.log10(Math.max(10, series.count() + 1.0)));
    for (int i = 0; i <= SPECTRUM_POINTS; i++) {
      double percentile = 100 - 100 * Math.pow(10, -nines * i / SPECTRUM_POINTS);
      line.add(percentile, series.millisAt(percentile));
    }
  }

  String spectrum(List<SeriesName> names) {
    Chart chart = emptySpectrum();
    for (SeriesName name : names) {
      for (Recording each : with(name)) {
        drawSpectrum(line(chart, each, name.shortLabel(), name.rank()), each.get(name));
      }
    }
    return chart.toHtml();
  }

  String overTime(SeriesName name) {
    Chart chart = timeChart("Latency over time: " + name.shortLabel(), "ms", Scale.LOG);
    for (Recording each : with(name)) {
      Chart.Line max = line(chart, each, "max", 1);
      Chart.Line p99 = line(chart, each, "p99", 0);
      Chart.Line p50 = line(chart, each, "p50", 2);
      double previousEnd = each.start();
      for (Series.Sample sample : each.get(name).samples()) {
        if (sample.start() - previousEnd > 0.9 * each.get(name).periodSeconds()) {
          List.of(max, p99, p50).forEach(Chart.Line::interrupt);
        }
        double x = x(each, (sample.start() + sample.end()) / 2);
        max.add(x, sample.max());
        p99.add(x, sample.p99());
        p50.add(x, sample.p50());
        previousEnd = sample.end();
      }
    }
    return chart.toHtml();
  }

  String throughput(SeriesName name) {
    Chart chart = timeChart("Throughput", "messages/s", Scale.LINEAR);
    for (Recording each : with(name)) {
      Chart.Line line = line(chart, each, name.shortLabel(), 0);
      each.get(name).rates().forEach(rate -> line.add(x(each, rate.time()), rate.perSecond()));
    }
    return chart.toHtml();
  }

  private List<Recording> with(SeriesName name) {
    return Stream.of(run, baseline).filter(each -> each.has(name)).toList();
  }

  private Chart.Line line(Chart chart, Recording of, String name, int colour) {
    return chart.line(of == baseline ? name + " (baseline)" : name, colour, of == baseline);
  }

  private Chart timeChart(String title, String unit, Scale scale) {
    Chart chart =
        showsClock()
            ? new Chart(title, "UTC", unit, Scale.CLOCK, scale)
            : new Chart(
                title, timeUnit().name().toLowerCase(Locale.ROOT), unit, Scale.LINEAR, scale);
    chart.include(x(run, run.start()));
    chart.include(x(run, run.start() + run.seconds()));
    return chart;
  }

  private boolean showsClock() {
    return baseline.names().isEmpty() && run.hasDates() && timeUnit() != TimeUnit.SECONDS;
  }

  private TimeUnit timeUnit() {
    return Html.unitFor(Math.max(run.seconds(), baseline.seconds()));
  }

  private double x(Recording of, double time) {
    return showsClock() ? time : (time - of.start()) / timeUnit().toSeconds(1);
  }
}
