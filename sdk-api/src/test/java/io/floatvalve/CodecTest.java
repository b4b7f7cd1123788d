package io.floatvalve;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class CodecTest {
  private static final int LIMIT = 16 << 20;

  @ParameterizedTest
  @CsvSource({
    "Zoë, ISO-8859-1, text/plain; charset=iso-8859-1,",
    "5 €, windows-1252, text/plain;format=flowed;Charset=\"cp1252\",",
    "Zoë, UTF-16LE, text/plain; charset=utf-16le,",
    "Привет, UTF-16LE, text/plain; charset=utf-16le,",
    "一个, UTF-16, text/plain; charset=utf-16,",
    "Ã«, ISO-8859-1, text/plain; charset=iso-8859-1,",
    "東京, Shift_JIS, text/plain; charset=shift_jis, identity",
    "Zoë, ISO-8859-1, text/plain, ISO-8859-1",
  })
  void text_isReadInItsCharset(String text, String charset, String type, String encoding)
      throws Exception {
    var message = Message.builder(text.getBytes(charset)).contentType(type);
    assertThat(Codec.text().decode(message.contentEncoding(encoding).build())).isEqualTo(text);
  }

  @ParameterizedTest
  @CsvSource({
    "UTF-8, ''",
    "UTF-16LE, utf-16",
    "UTF-16BE, utf-16",
    "UTF-16LE, utf-16le",
    "UTF-32LE, utf-32"
  })
  void byteOrderMark_isRemoved(String charset, String declared) throws Exception {
    assertThat(text("\uFEFFZoë".getBytes(charset), declared)).isEqualTo("Zoë");
    assertThat(text("\uFEFF".getBytes(charset), declared)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-16LE", "UTF-16BE"})
  void utf16WithoutAByteOrderMark_isRefused(String charset) {
    assertThatThrownBy(() -> text("Привет".getBytes(charset), "utf-16"))
        .hasMessageContainingAll("byte order mark", "utf-16le");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "gzip", "binary", "text/plain", "zip:UTF-8"})
  void textWithoutACharset_isReadAsUtf8(String encoding) throws Exception {
    assertThat(text("Zoë \uFFFD".getBytes(UTF_8), encoding)).isEqualTo("Zoë \uFFFD");
  }

  @ParameterizedTest
  @CsvSource({"UTF-8, UTF-8", "secret, UTF-8", "zstd, UTF-8", "ascii, US-ASCII"})
  void unreadableText_isRefusedWithTheCharsetThatWasTried(String encoding, String charset) {
    assertThatThrownBy(() -> text("secret ë".getBytes(ISO_8859_1), encoding))
        .hasMessageContainingAll("is not valid " + charset, "content type or encoding")
        .hasMessageNotContaining("secret");
  }

  @ParameterizedTest
  @CsvSource({"gzip, UTF-8", "'', UTF-8", "gzip:latin1, latin1", "'GZIP, UTF-16LE', UTF-16LE"})
  void gzip_isDecompressedOnlyForText(String encoding, String charset) throws Exception {
    byte[] payload = gzip("Zoë".getBytes(charset), 1);
    Message message = Message.builder(payload.clone()).contentEncoding(encoding).build();

    assertThat(Codec.text().decode(message)).isEqualTo("Zoë");
    assertThat(Codec.bytes().decode(message)).isEqualTo(payload);
  }

  @Test
  void gzip_isReadUpToTheLimit() throws Exception {
    String largest = "abcd".repeat(LIMIT / 4);
    assertThat(text(gzip(largest.getBytes(UTF_8), 1), "gzip").equals(largest)).isTrue();
    assertThatThrownBy(() -> text(gzip(new byte[LIMIT + 1], 1), "gzip"))
        .hasMessageContaining("more than 16 MiB");
  }

  @ParameterizedTest
  @ValueSource(ints = {10, 1 << 20})
  void incompleteGzip_isRefused(int size) throws Exception {
    byte[] whole = gzip(new byte[size], 1);
    assertThatThrownBy(() -> text(Arrays.copyOf(whole, whole.length - 1), "gzip"))
        .hasMessageContaining("damaged or incomplete");
  }

  @Test
  void hugeGzip_isRefusedBy16ThreadsWithASmallHeap(@TempDir Path folder) throws Exception {
    Path output = folder.resolve("output");
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    String classes = System.getProperty("java.class.path");
    Process process =
        new ProcessBuilder(java, "-Xmx64m", "-cp", classes, SmallHeap.class.getName())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
    } finally {
      process.destroyForcibly();
    }
    assertThat(Files.readAllLines(output))
        .filteredOn(line -> line.contains("more than 16 MiB"))
        .hasSize(16);
  }

  /** Decodes a payload that expands to 4 GiB. */
  static final class SmallHeap {
    public static void main(String[] args) throws IOException {
      byte[] payload = gzip(new byte[1 << 20], 4096);
      for (int i = 0; i < 16; i++) {
        new Thread(() -> printResult(payload)).start();
      }
    }

    private static void printResult(byte[] payload) {
      try {
        System.out.println(text(payload, "gzip").length());
      } catch (Exception e) {
        System.out.println(e.getMessage());
      }
    }
  }

  @Test
  void withTypeId_onlyAddsTheHeader() throws Exception {
    Codec<String> codec = Codec.text().withTypeId("greeting");
    Message message = codec.encode("hello");

    assertThat(message.headers()).isEqualTo(Map.of("__TypeId__", "greeting"));
    assertThat(message.contentType()).isEqualTo("text/plain");
    assertThat(codec.decode(message)).isEqualTo("hello");
    assertThatThrownBy(() -> codec.withTypeId(" ")).hasMessageContaining("blank");
  }

  @Test
  void withTypeId_namesTheClassOfEachValue() throws Exception {
    Codec<Object> codec = new EmptyCodec().withTypeId();

    assertThat(codec.encode(1L).headers()).isEqualTo(Map.of("__TypeId__", "java.lang.Long"));
    assertThat(codec.encode(List.of(1)).headers())
        .isEqualTo(Map.of("__TypeId__", "java.util.List", "__ContentTypeId__", "java.lang.Object"));
    assertThat(codec.encode(Map.of()).headers())
        .containsEntry("__TypeId__", "java.util.Map")
        .containsKeys("__KeyTypeId__", "__ContentTypeId__");
  }

  private static final class EmptyCodec implements Codec<Object> {
    @Override
    public Message encode(Object value) {
      return Message.of(new byte[0]);
    }

    @Override
    public Object decode(Message message) {
      return "";
    }
  }

  private static String text(byte[] payload, String encoding) throws Exception {
    return Codec.text().decode(Message.builder(payload).contentEncoding(encoding).build());
  }

  private static byte[] gzip(byte[] content, int members) throws IOException {
    var member = new ByteArrayOutputStream();
    try (var out = new GZIPOutputStream(member)) {
      out.write(content);
    }
    var all = new ByteArrayOutputStream();
    for (int i = 0; i < members; i++) {
      member.writeTo(all);
    }
    return all.toByteArray();
  }
}
