package io.floatvalve.cli.internal.deadletters;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.DeadLetter;
import io.floatvalve.Message;
import io.floatvalve.cli.Run;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

final class DeadLetterJsonTest {
  private static final String GOOD = "{\"origin\":\"orders\",\"payload\":\"a\"}";

  @TempDir Path folder;

  static Stream<Message> messages() throws IOException {
    byte[] zipped = DeadLetterTextTest.gzip("order");
    return Stream.of(
        Message.of(new byte[0]),
        Message.tombstone("key"),
        Message.builder(new byte[0]).priority(0).build(),
        Message.of(new byte[] {-1, 0, 1}),
        Message.of(zipped),
        Message.of(Arrays.copyOf(zipped, zipped.length + 3)),
        Message.builder("\ufeff\033[2J\177\u009b\u202e\udb40\udc41\n\"ü😀".getBytes(UTF_8))
            .header("\033", List.of((byte) 1, (short) 2, 3, Long.MAX_VALUE, 0.1f, Double.NaN, true))
            .header("infinite", List.of(Float.NEGATIVE_INFINITY, Double.POSITIVE_INFINITY))
            .header("map", Map.of("long", "7", "at", Instant.EPOCH, "bytes", new byte[] {1}))
            .header("decimal", new BigDecimal("1.50"))
            .key("k")
            .routingKey("r")
            .contentType("c")
            .contentEncoding("e")
            .type("t")
            .appId("a")
            .messageId("m")
            .correlationId("o")
            .replyTo("y")
            .timestamp(Instant.EPOCH)
            .priority(3)
            .expiration(Duration.ofMillis(1_500))
            .persistent(false)
            .build());
  }

  @ParameterizedTest
  @MethodSource("messages")
  void line_isPrintableAndKeepsEverything(Message message) throws IOException {
    DeadLetter letter = new DeadLetter(message, "orders", "bad\n", 2, Instant.EPOCH);

    String line = DeadLetterJson.write(letter);

    assertThat(line).matches("[ -~ü😀]+");
    assertThat(read(line))
        .singleElement()
        .usingRecursiveComparison()
        .withEqualsForType(Double::equals, Double.class)
        .isEqualTo(letter);
  }

  @Test
  void timeWithASpace_isRead() throws IOException {
    String fields = "{'timestamp':T,'failedAt':T,'headers':{'at':{'time':T}},".replace('\'', '"');
    Instant time = Instant.parse("2026-12-17T14:05:11Z");

    DeadLetter letter =
        read(fields.replace("T", "\"2026-12-17 15:05:11+01:00\"") + GOOD.substring(1)).get(0);

    assertThat(letter.message().timestamp()).isEqualTo(time);
    assertThat(letter.message().headers()).containsEntry("at", time);
    assertThat(letter.failedAt()).isEqualTo(time);
  }

  private List<DeadLetter> read(String content) throws IOException {
    try (var file = DeadLetterFile.check(Files.writeString(folder.resolve("in"), content), true);
        Stream<DeadLetter> letters = file.letters()) {
      return letters.toList();
    }
  }

  /** The layouts are those of {@code jq .}, {@code jq -s .} and {@code jq -sc .}. */
  @ParameterizedTest
  @ValueSource(strings = {"A\nB\n", "[\n  A,\n  B\n]\n", "[a,b]"})
  void indentedObjectsAndArrays_areReadLikeLines(String layout) throws IOException {
    String first = "{\"origin\":\"o\",\"headers\":{\"n\":[1,2]},\"payload\":\"Zoë}\"}";
    Map<String, String> parts =
        Map.of("a", first, "b", GOOD, "A", indented(first), "B", indented(GOOD));
    String content =
        Stream.of(layout.split("")).map(each -> parts.getOrDefault(each, each)).collect(joining());

    assertThat(read(content))
        .hasSize(2)
        .usingRecursiveComparison()
        .isEqualTo(read(first + "\n" + GOOD));
    assertThat(replay(new String(content.getBytes(UTF_8), ISO_8859_1), "--dry-run").out())
        .contains("Selected 2 ");
  }

  private static String indented(String line) {
    return line.replaceAll("[{\\[,]", "$0\n  ");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", ",", ",{\"origin\"", " {}]", ",null]"})
  void damagedArray_sendsNothing(String end) throws IOException {
    Run run = replay("[\n" + GOOD + end);

    assertThat(run.code()).isEqualTo(1);
    assertThat(run.err()).contains("in.jsonl, line 2: ", "Nothing was sent");
  }

  @Test
  void fieldThatIsNull_countsAsMissing() throws IOException {
    String nulls = "{\"other\":null,\"key\":null,\"headers\":{\"n\":null},";

    assertThat(read(nulls + GOOD.substring(1))).usingRecursiveComparison().isEqualTo(read(GOOD));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "'failedAt':'2026-12-17 14:05','attempts':'5'",
        "'failedAt':1797516300000,'attempts':5.0",
        "'headers':{'x-floatvalve-failed-at':{'time':'2026-12-17 14:05'}}",
        "'headers':{'x-floatvalve-failed-at':{'time':1797516300}}",
        "'headers':{'x-floatvalve-attempts':{'long':5.0}}",
        "'failed_at':'today','Attempts':5"
      })
  void timeAndAttempts_mayHaveAnySpelling(String fields) throws IOException {
    String line = "{" + fields.replace('\'', '"') + "," + GOOD.substring(1);

    assertThat(replay(line, "--dry-run").out()).contains("Selected 1 ");
    Run filtered = replay(line, "--dry-run", "--since=2h");
    assertThat(filtered.out() + filtered.err()).contains("without a time of failure");
  }

  @ParameterizedTest
  @CsvSource({"5,5", "5.0,5", "\"5\",5", "\"\",0"})
  void attempts_areReadAsOtherToolsWriteThem(String json, int expected) throws IOException {
    String line = "{\"failedAt\":\"\",\"attempts\":" + json + "," + GOOD.substring(1);

    assertThat(read(line).get(0).attempts()).isEqualTo(expected);
  }

  @Test
  void gzipPayload_isWrittenAsText() throws IOException {
    Message zipped = Message.of(DeadLetterTextTest.gzip("order"));

    assertThat(DeadLetterJson.write(new DeadLetter(zipped, null, "", 0, null)))
        .endsWith("\"gzip\":true,\"payload\":\"order\"}");
  }

  /** The URI is invalid, so an attempt to connect would cause another error. */
  private Run replay(String content, String... options) throws IOException {
    Path file = Files.writeString(folder.resolve("in.jsonl"), content, ISO_8859_1);
    return Run.of(
        Stream.concat(
                Stream.of("dead-letters", "replay", "no-uri", "q", "--from=" + file),
                Stream.of(options))
            .toArray(String[]::new));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          {"origin":"o","payload":"s3cret                        | cut off
          {"origin":"o","payload":"a"                            | cut off
          {"origin":"o","payload":s3cret}                        | column
          {"origin":"o","payload":"ü"}                           | UTF-8
          {"origin":"o","payload":"a"} {}                        | exactly one
          {"origin":"o","payload":"a"} s3cret                    | no valid JSON
          ["s3cret"]                                             | no JSON object
          {"origin":"o"}                                         | exactly one
          {"origin":"o","payload":"a","payloadBase64":"YQ=="}    | exactly one
          {"origin":"o","payload":"a","payload":"b"}             | field 'payload' occurs twice
          {"origin":"o","payload":"a","headers":{"n":[null]}}    | a list contains null
          {"origin":"o","payload":{"id":1}}                      | must be a string
          {"origin":"o","payload":"\\ud83d"}                     | surrogate
          {"origin":"o","payloadBase64":"s3cret!"}               | payloadBase64
          {"origin":"o","payload":"a","hedaers":{}}              | hedaers
          {"origin":"o","payload":"a","priority":256}            | priority
          {"origin":"o","payload":"a","timestamp":"s3cret"}      | timestamp
          {"origin":"o","payload":"a","headers":{"n":{"long":"s3cret"}}} | header 'n'
          {"origin":"o","payload":"a","attempts":"s3cret"}       | field 'attempts'
          {"origin":"o","payload":"a","attempts":2.5}            | field 'attempts'
          {"origin":"o","payload":"a","attempts":4294967297}     | field 'attempts'
          {"origin":"o","payload":"a","attempts":true}           | field 'attempts'
          {"origin":"o","payload":"a","failedAt":"n/a"}          | field 'failedAt'
          {"origin":"o","payload":"a","failedAt":false}          | field 'failedAt'
          {"origin":"o","payload":"a","persistent":"n/a"}        | field 'persistent'
          {"origin":"o","payload":"a","expiration":"n/a"}        | field 'expiration'
          {"origin":"o","payload":"a","headers":{"n":1e999}}     | header 'n'
          {"origin":"o","payload":"a","headers":{"n":{"float":"1e99"}}} | header 'n'
          {"origin":"o","payload":"a","headers":{"n":{"double":1e999}}} | header 'n'
          {"payload":"a"}                                        | --default-origin
          """)
  void damagedLine_isNamedBeforeAnyConnection(String line, String cause) throws IOException {
    Run run = replay(GOOD + "\n\n" + line + "\n" + GOOD);

    assertThat(run.code()).isEqualTo(1);
    assertThat(run.err())
        .contains("in.jsonl, line 3: ", cause, "Nothing was sent")
        .doesNotContain("s3cret");
  }

  @Test
  void fileOfAnEditor_isAccepted() throws IOException {
    String byteOrderMark = new String("\ufeff".getBytes(UTF_8), ISO_8859_1);

    Run run = replay(byteOrderMark + GOOD + "\r\n\r\n" + GOOD, "--dry-run");

    assertThat(run.out()).as(run.toString()).contains("Selected 2 ");
  }
}
