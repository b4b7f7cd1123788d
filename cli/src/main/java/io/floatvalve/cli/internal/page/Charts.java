package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Summary;
import io.floatvalve.cli.internal.page.Axis.Scale;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.Series;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Throughput;
import java.util.List;
import java.util.Locale;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** The charts of a run. The baseline, which may be empty, is drawn with dashed lines. */
public record Charts(Recording run, Recording baseline, List<Summary.Row> incidents) {
  private static final int RATE_POINTS = 480;
  private static final int SPECTRUM_POINTS = 150;
  private static final int MAX_NINES = 6;

  /** The percentiles whose values the pointer shows. */
  private static final List<Double> READOUTS =
      List.of(25.0, 50.0, 75.0, 90.0, 95.0, 99.0, 99.5, 99.9, 99.95, 99.99, 99.999, 99.9999);

  public static Chart emptySpectrum() {
    Chart chart = new Chart("Latency by percentile", "percentile", "", Scale.NINES, Scale.LOG);
    READOUTS.forEach(percentile -> chart.readout(percentile, 0, Html.percentile(percentile)));
    return chart;
  }

  /** Draws up to the highest percentile that the number of messages supports. */
  public static void drawSpectrum(Chart.Line line, Series series) {
    double nines = Math.min(MAX_NINES, Math.log10(Math.max(10, series.count() + 1.0)));
    NavigableSet<Double> percentiles = new TreeSet<>();
    for (int i = 0; i <= SPECTRUM_POINTS; i++) {
      percentiles.add(100 - 100 * Math.pow(10, -nines * i / SPECTRUM_POINTS));
    }
    double highest = percentiles.last() + 1e-9;
    READOUTS.stream().filter(percentile -> percentile <= highest).forEach(percentiles::add);
    percentiles.forEach(percentile -> line.add(percentile, series.millisAt(percentile)));
  }

  public String spectrum(List<SeriesName> names) {
    Chart chart = emptySpectrum();
    for (SeriesName name : names) {
      for (Recording each : with(name)) {
        drawSpectrum(line(chart, each, name.shortLabel(), name.rank()), each.get(name));
      }
    }
    return chart.toHtml();
  }

  public String overTime(SeriesName name) {
    Chart chart = timeChart("Latency over time: " + name.shortLabel(), "", Scale.LOG);
    for (Recording each : with(name)) {
      Chart.Line max = line(chart, each, "max", 1);
      Chart.Line p99 = line(chart, each, "p99", 0);
      Chart.Line p50 = line(chart, each, "p50", 2);
      double previousEnd = each.span().start();
      for (Series.Sample sample : each.get(name).samples()) {
        if (sample.span().start() - previousEnd > 0.9 * each.get(name).periodSeconds()) {
          List.of(max, p99, p50).forEach(Chart.Line::interrupt);
        }
        double x = addPeriod(chart, name, each, sample.span());
        max.add(x, sample.max());
        p99.add(x, sample.p99());
        p50.add(x, sample.p50());
        previousEnd = sample.span().end();
      }
    }
    return chart.toHtml();
  }

  /** Draws the rates of all publishers and consumers together, above the findings. */
  public String rates(List<Summary.Band> findings) {
    Chart chart = timeChart("Messages per second", "messages/s", Scale.LINEAR);
    for (Recording each : List.of(run, baseline)) {
      Stream.of(Throughput.values())
          .filter(rate -> rate.isIn(each))
          .forEach(rate -> draw(chart, each, rate));
    }
    return chart.toHtml(true, FindingBands.toHtml(findings, time -> chart.share(x(run, time))));
  }

  private void draw(Chart chart, Recording of, Throughput rate) {
    Chart.Line line = line(chart, of, rate.label(), rate.colour());
    int points = (int) Math.max(1, Math.min(RATE_POINTS, of.span().seconds()));
    double width = of.span().seconds() / points;
    for (int i = 0; i < points; i++) {
      Span period = new Span(of.span().start() + i * width, of.span().start() + (i + 1) * width);
      double x = x(of, period.start() + width / 2);
      line.add(x, rate.perSecond(of, period));
      if (of == run) {
        chart.readout(x, x - x(of, period.start()), period.describeAsPartOf(of.span()));
      }
    }
  }

  public String throughput(SeriesName name) {
    Chart chart = timeChart("Throughput", "messages/s", Scale.LINEAR);
    for (Recording each : with(name)) {
      Chart.Line line = line(chart, each, name.shortLabel(), 0);
      for (Series.Rate rate : each.get(name).rates()) {
        line.add(addPeriod(chart, name, each, rate.span()), rate.perSecond());
      }
    }
    return chart.toHtml();
  }

  /**
   * Returns the place of a period. The pointer shows the periods of the run, if it has the name.
   */
  private double addPeriod(Chart chart, SeriesName name, Recording of, Span period) {
    double x = x(of, (period.start() + period.end()) / 2);
    if (of == run || !run.has(name)) {
      double longest =
          with(name).stream().mapToDouble(each -> each.get(name).periodSeconds()).max().orElse(0);
      double reach = (x(of, period.start() + longest) - x(of, period.start())) / 2;
      chart.readout(x, reach, period.describeAsPartOf(of.span()));
    }
    return x;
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
    chart.include(x(run, run.span().start()));
    chart.include(x(run, run.span().end()));
    for (Summary.Row incident : incidents) {
      chart.incident(
          incident.number(),
          incident.times().stream()
              .map(time -> new Span(x(run, time.start()), x(run, time.end())))
              .toList());
    }
    return chart;
  }

  private boolean showsClock() {
    return baseline.names().isEmpty() && run.span().hasDates();
  }

  private TimeUnit timeUnit() {
    return Html.unitFor(Math.max(run.span().seconds(), baseline.span().seconds()));
  }

  private double x(Recording of, double time) {
    return showsClock() ? time : (time - of.span().start()) / timeUnit().toSeconds(1);
  }
}
