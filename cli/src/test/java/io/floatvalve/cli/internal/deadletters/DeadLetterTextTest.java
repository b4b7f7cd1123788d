package io.floatvalve.cli.internal.deadletters;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.DeadLetter;
import io.floatvalve.Message;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;

final class DeadLetterTextTest {
  static byte[] gzip(String text) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(bytes)) {
      out.write(text.getBytes(UTF_8));
    }
    return bytes.toByteArray();
  }

  private static List<DeadLetter> failed(String... reasons) {
    return Stream.of(reasons)
        .map(reason -> new DeadLetter(Message.of(new byte[0]), "orders", reason, 1, null))
        .toList();
  }

  private static List<String> groups(List<DeadLetter> letters) {
    DeadLetterSummary summary = new DeadLetterSummary();
    letters.forEach(summary::add);
    StringWriter out = new StringWriter();
    summary.print(new PrintWriter(out));
    return out.toString().lines().map(String::strip).toList();
  }

  @Test
  void statuses_formTheirOwnGroups() {
    assertThat(
            groups(
                failed(
                    "order 1: status 400",
                    "order 2: status 400",
                    "order 3: status 503",
                    "HTTP 429",
                    "HTTP 500",
                    "404 Not Found",
                    "410 Not Found",
                    "no customer 400",
                    "no customer 503")))
        .map(line -> line.replace(" (from orders)", ""))
        .containsExactly(
            "2  order #: status 400",
            "2  no customer #",
            "1  order 3: status 503",
            "1  HTTP 429",
            "1  HTTP 500",
            "1  404 Not Found",
            "1  410 Not Found");
  }

  @Test
  void pastedGroup_selectsItsMessages() {
    String lengthy = "x".repeat(400) + " in field amount of order ";
    List<DeadLetter> letters =
        failed("no customer 1", "no customer 22", "two\nlines", "", lengthy + 1, lengthy + 22);
    List<String> groups = groups(letters);

    assertThat(groups)
        .hasSize(4)
        .anyMatch(line -> line.contains("...x") && line.contains("amount"));
    for (String line : groups) {
      String pasted = line.substring(3);
      for (String text : List.of(pasted, pasted.replace(" (from orders)", ""))) {
        assertThat(letters)
            .filteredOn(each -> DeadLetterText.hasReason(each, text))
            .as(text)
            .hasSize(Integer.parseInt(line.substring(0, 1)));
      }
    }
    assertThat(letters).noneMatch(each -> DeadLetterText.hasReason(each, "orders"));
    assertThat(letters).noneMatch(each -> DeadLetterText.hasReason(each, "reason"));
  }

  @Test
  void gzipPayload_isShownAndSearchedAsText() throws IOException {
    DeadLetter letter = new DeadLetter(Message.of(gzip("order 7 7 7 7\033")), null, "", 0, null);

    assertThat(DeadLetterText.line(letter)).endsWith("\torder 7 7 7 7\\u001b");
    assertThat(DeadLetterText.hasPayload(letter, "order 7")).isTrue();
  }

  /**
   * The file has real reasons from PostgreSQL 15 and MariaDB 10.11, plain and wrapped by Spring or
   * Hibernate. Each line begins with the driver and the violated rule.
   */
  @Test
  void databaseErrors_formOneGroupForEachRule_whichItsLineSelects() throws IOException {
    Map<String, List<DeadLetter>> byRule = new LinkedHashMap<>();
    try (var file = DeadLetterTextTest.class.getResourceAsStream("database-errors.tsv")) {
      for (String line : new String(file.readAllBytes(), UTF_8).lines().toList()) {
        String[] fields = line.replace("\\n", "\n").split("\t", 2);
        byRule.computeIfAbsent(fields[0], rule -> new ArrayList<>()).addAll(failed(fields[1]));
      }
    }
    List<DeadLetter> all = byRule.values().stream().flatMap(List::stream).toList();

    assertThat(groups(all))
        .hasSize(byRule.size())
        .noneMatch(line -> line.matches(".*(Ada|Brien|Zo).*"));
    for (List<DeadLetter> group : byRule.values()) {
      String line = groups(group).get(0).replaceFirst("\\d+ +", "");
      assertThat(selected(all, line)).isEqualTo(group);
      assertThat(selected(all, line.replace(" (from orders)", ""))).isEqualTo(group);
    }
  }

  @Test
  void causesInLaterLines_stayApart() {
    assertThat(
            groups(
                failed(
                    "invalid:\n  Name: empty",
                    "invalid:\n  Age: negative",
                    "Validation failed\n  Email: missing",
                    "Validation failed\n  Amount: negative",
                    "SQL [insert\n  into a]; ERROR: deadlock",
                    "SQL [insert\n  into a]; ERROR: disk full")))
        .hasSize(6);
  }

  @Test
  void statementOfAFailedBatch_isLeftOut() {
    assertThat(
            groups(
                failed(
                    "Batch entry 0 insert into a values ('Ada') was aborted: ERROR: null\n  Detail: Ada")))
        .containsExactly("1  Batch entry * was aborted: ERROR: null * (from orders)");
  }

  private static List<DeadLetter> selected(List<DeadLetter> all, String reason) {
    return all.stream().filter(each -> DeadLetterText.hasReason(each, reason)).toList();
  }
}
