package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Summary;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/** An HTML page that needs no other files and runs no scripts. */
public final class Page {
  private final StringBuilder html = new StringBuilder();

  public Page(String title) throws IOException {
    html.append(
        """
        <!DOCTYPE html>
        <html lang="en">
        <head>
        <meta charset="utf-8">
        <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <meta name="color-scheme" content="light dark">
        <style>
        """);
    try (InputStream style = Objects.requireNonNull(Page.class.getResourceAsStream("report.css"))) {
      html.append(new String(style.readAllBytes(), StandardCharsets.UTF_8));
    }
    html.append(
        Html.format("</style>\n<title>%s</title>\n</head>\n<body>\n<h1>%s</h1>\n", title, title));
  }

  /**
   * Adds what a reader should see first: the verdict after a prefix, a chart (which may be empty),
   * the incidents, and the notes.
   */
  public void summary(String prefix, Summary summary, String chartHtml) {
    html.append(
        Html.format(
            "<section class=\"summary%s\">\n<p><b>%s%s</b></p>\n",
            summary.rows().isEmpty() ? "" : " troubled", prefix, summary.verdict()));
    html.append(chartHtml).append(SummaryTables.incidents(summary.rows()));
    summary.notes().forEach(text -> paragraph("soft", text));
    html.append("</section>\n");
  }

  public void heading(String text) {
    html.append(Html.format("<h2>%s</h2>\n", text));
  }

  public void paragraph(String style, String text) {
    html.append(Html.format("<p class=\"%s\">%s</p>\n", style, text));
  }

  public void addHtml(String part) {
    html.append(part);
  }

  public void addCharts(List<String> figures) {
    html.append(inColumns(figures));
  }

  /** Puts figures in two columns, if the page is wide enough. */
  public static String inColumns(List<String> figures) {
    return "<div class=\"charts\">\n" + String.join("", figures) + "</div>\n";
  }

  public void write(Path file, String footer) throws IOException {
    Files.writeString(file, html + Html.format("<footer>%s</footer>\n</body>\n</html>\n", footer));
  }
}
