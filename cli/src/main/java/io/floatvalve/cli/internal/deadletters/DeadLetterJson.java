package io.floatvalve.cli.internal.deadletters;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.DeadLetter;
import io.floatvalve.Message;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.CharacterCodingException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Converts a dead letter to the JSON object that {@code list --json} and {@code delete} write, and
 * back for {@code replay --from}. Users keep these files, so later versions must be able to read
 * them.
 *
 * <p>Control and format characters are escaped. If the locale has a charset other than UTF-8 or
 * ASCII, {@code list --json} escapes everything but ASCII.
 */
final class DeadLetterJson {
  private static final int MAX_UNZIPPED_BYTES = 16 << 20;

  /** A replay does not send these fields, so other tools may spell their names in any way. */
  private static final Pattern NOT_REPLAYED = Pattern.compile("(?i)attempts|failed[-_ ]?at");

  private final Map<String, Object> fields;

  private DeadLetterJson(Map<String, Object> fields) {
    this.fields = fields;
  }

  static String write(DeadLetter letter) {
    Message message = letter.message();
    DeadLetterJson json = new DeadLetterJson(new LinkedHashMap<>());
    json.putText("messageId", message.messageId());
    json.putText("origin", letter.origin());
    json.putText("reason", letter.reason());
    json.fields.put("attempts", letter.attempts());
    json.putText("failedAt", letter.failedAt());
    json.putText("key", message.key());
    json.putText("routingKey", message.routingKey());
    json.putText("contentType", message.contentType());
    json.putText("contentEncoding", message.contentEncoding());
    json.putText("type", message.type());
    json.putText("appId", message.appId());
    json.putText("correlationId", message.correlationId());
    json.putText("replyTo", message.replyTo());
    json.putText("timestamp", message.timestamp());
    json.putText("expiration", message.expiration());
    if (message.hasPriority()) {
      json.fields.put("priority", message.priority());
    }
    if (!message.persistent()) {
      json.fields.put("persistent", false);
    }
    json.fields.put("headers", DeadLetterHeaders.toJson(message.headers()));
    json.putPayload(message);
    return JsonLine.write(json.fields);
  }

  private void putText(String name, @Nullable Object value) {
    if (value != null) {
      fields.put(name, value.toString());
    }
  }

  private void putPayload(Message message) {
    byte[] payload = message.payload();
    String text = utf8(payload);
    String unzipped = text == null ? unzip(payload) : null;
    if (message.isTombstone()) {
      fields.put("tombstone", true);
    } else if (text != null) {
      fields.put("payload", text);
    } else if (unzipped != null) {
      fields.put("gzip", true);
      fields.put("payload", unzipped);
    } else {
      fields.put("payloadBase64", Base64.getEncoder().encodeToString(payload));
    }
  }

  private static @Nullable String utf8(byte[] bytes) {
    try {
      return UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      return null;
    }
  }

  /** Returns null unless the text is all that the payload contains. Gzip ends with its length. */
  private static @Nullable String unzip(byte[] payload) {
    try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(payload))) {
      byte[] plain = in.readNBytes(MAX_UNZIPPED_BYTES);
      int length =
          ByteBuffer.wrap(payload).order(ByteOrder.LITTLE_ENDIAN).getInt(payload.length - 4);
      return in.read() < 0 && length == plain.length ? utf8(plain) : null;
    } catch (IOException e) {
      return null;
    }
  }

  private static byte[] zip(byte[] plain) {
    ByteArrayOutputStream zipped = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(zipped)) {
      out.write(plain);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return zipped.toByteArray();
  }

  /** Throws an {@link IllegalArgumentException} that says what is wrong with the fields. */
  static DeadLetter read(Map<String, Object> fields) {
    DeadLetterJson json = new DeadLetterJson(new LinkedHashMap<>(fields));
    DeadLetter letter =
        new DeadLetter(
            json.removeMessage(),
            json.removeText("origin"),
            Objects.requireNonNullElse(json.removeText("reason"), ""),
            json.attempts(),
            json.failedAt());
    json.fields.keySet().removeIf(NOT_REPLAYED.asMatchPredicate());
    if (!json.fields.isEmpty()) {
      throw new IllegalArgumentException(
          "the field '" + json.fields.keySet().iterator().next() + "' is unknown");
    }
    return letter;
  }

  /** Other tools write 5 as "5" or 5.0, and a missing value as an empty string. */
  private int attempts() {
    String text = fields.getOrDefault("attempts", "").toString().strip();
    try {
      return text.isEmpty() ? 0 : new BigDecimal(text).intValueExact();
    } catch (NumberFormatException | ArithmeticException e) {
      throw new IllegalArgumentException("the field 'attempts' must be a whole number");
    }
  }

  /**
   * Returns null for a time whose zone or unit would be a guess, as other tools write it. {@code
   * --since} and {@code --until} report how many messages have no time.
   */
  private @Nullable Instant failedAt() {
    String text = fields.getOrDefault("failedAt", "").toString().strip();
    if (!text.isEmpty() && text.chars().noneMatch(Character::isDigit)) {
      throw new IllegalArgumentException("the field 'failedAt' must be a time");
    }
    try {
      return DeadLetterHeaders.parseTime(text);
    } catch (DateTimeException e) {
      return null;
    }
  }

  private Message removeMessage() {
    Map<?, ?> headers = remove("headers", Map.class, "an object");
    Message.Builder message = removePayload();
    Integer priority = remove("priority", Integer.class, "a whole number");
    if (priority != null) {
      message.priority(priority);
    }
    return message
        .headers(headers == null ? Map.of() : DeadLetterHeaders.fromJson(headers))
        .messageId(removeText("messageId"))
        .key(removeText("key"))
        .routingKey(removeText("routingKey"))
        .contentType(removeText("contentType"))
        .contentEncoding(removeText("contentEncoding"))
        .type(removeText("type"))
        .appId(removeText("appId"))
        .correlationId(removeText("correlationId"))
        .replyTo(removeText("replyTo"))
        .timestamp(removeParsed("timestamp", DeadLetterHeaders::parseTime))
        .expiration(removeParsed("expiration", Duration::parse))
        .persistent(removeFlag("persistent", true))
        .build();
  }

  private Message.Builder removePayload() {
    String text = removeText("payload");
    byte[] bytes = removeParsed("payloadBase64", encoded -> Base64.getDecoder().decode(encoded));
    boolean tombstone = removeFlag("tombstone", false);
    boolean gzip = removeFlag("gzip", false);
    if ((text == null ? 0 : 1) + (bytes == null ? 0 : 1) + (tombstone ? 1 : 0) != 1) {
      throw new IllegalArgumentException(
          "it must have exactly one of 'payload', 'payloadBase64' and 'tombstone'");
    }
    if (text != null && !UTF_8.newEncoder().canEncode(text)) {
      throw new IllegalArgumentException("the field 'payload' has half of a surrogate pair");
    }
    byte[] payload = text == null ? bytes : text.getBytes(UTF_8);
    return payload == null
        ? Message.tombstone(null).toBuilder()
        : Message.builder(gzip ? zip(payload) : payload);
  }

  private @Nullable String removeText(String name) {
    return remove(name, String.class, "a string");
  }

  private boolean removeFlag(String name, boolean missing) {
    return Objects.requireNonNullElse(remove(name, Boolean.class, "true or false"), missing);
  }

  private <T> @Nullable T removeParsed(String name, Function<String, T> parser) {
    String text = removeText(name);
    try {
      return text == null ? null : parser.apply(text);
    } catch (IllegalArgumentException | DateTimeException e) {
      throw new IllegalArgumentException("the field '" + name + "' has no valid value");
    }
  }

  private <T> @Nullable T remove(String name, Class<T> type, String expected) {
    Object value = fields.remove(name);
    if (value != null && !type.isInstance(value)) {
      throw new IllegalArgumentException("the field '" + name + "' must be " + expected);
    }
    return type.cast(value);
  }
}
