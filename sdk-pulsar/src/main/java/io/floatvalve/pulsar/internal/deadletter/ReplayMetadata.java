package io.floatvalve.pulsar.internal.deadletter;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.pulsar.internal.message.FailureProperties;
import io.floatvalve.pulsar.internal.message.MessageMapper;
import io.floatvalve.pulsar.internal.message.Undecryptable;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.TypedMessageBuilder;
import org.apache.pulsar.common.schema.SchemaType;
import org.jspecify.annotations.Nullable;

/**
 * The fields of a dead letter that a replay needs, but that Floatvalve's {@code Message} cannot
 * hold: the subscription that failed, the schema version, binary and ordering keys, and the names
 * of encryption keys.
 *
 * <p>A listed dead letter carries them in one header. So a dead letter that was saved to a file can
 * be replayed later with the same keys and schema. Such a file can be edited, so values of a wrong
 * type are ignored.
 */
record ReplayMetadata(Map<?, ?> fields) {
  static final String HEADER = "x-floatvalve-pulsar";

  private static final String SUBSCRIPTION = "subscription";
  private static final String SCHEMA_VERSION = "schemaVersion";
  private static final String KEY = "key";
  private static final String BINARY_KEY = "binaryKey";
  private static final String ORDERING_KEY = "orderingKey";
  private static final String ENCRYPTION_KEYS = "encryptionKeys";
  private static final String UNDECRYPTED = "undecrypted";

  /**
   * Returns the details of a stored dead letter. An ordinary one has none.
   *
   * @param reader the subscription that has received it
   * @param decrypts whether the reader has keys
   */
  static ReplayMetadata of(Message<byte[]> letter, String reader, boolean decrypts) {
    Map<String, Object> fields = new LinkedHashMap<>();
    String subscription = FailureProperties.subscription(letter.getProperties());
    if (subscription != null && !subscription.equals(reader)) {
      fields.put(SUBSCRIPTION, subscription);
    }
    byte[] version = letter.getSchemaVersion();
    if (version != null && version.length > 0) {
      fields.put(SCHEMA_VERSION, version);
    }
    if (letter.hasKey() && (letter.hasOrderingKey() || letter.hasBase64EncodedKey())) {
      fields.put(letter.hasBase64EncodedKey() ? BINARY_KEY : KEY, letter.getKey());
    }
    if (letter.hasOrderingKey()) {
      fields.put(ORDERING_KEY, letter.getOrderingKey());
    }
    letter
        .getEncryptionCtx()
        .ifPresent(
            context -> {
              fields.put(ENCRYPTION_KEYS, List.copyOf(context.getKeys().keySet()));
              fields.put(UNDECRYPTED, !decrypts || Undecryptable.count(letter, decrypts) > 0);
            });
    return new ReplayMetadata(fields);
  }

  static ReplayMetadata of(io.floatvalve.Message letter) {
    return new ReplayMetadata(
        letter.headers().get(HEADER) instanceof Map<?, ?> fields ? fields : Map.of());
  }

  io.floatvalve.Message addTo(io.floatvalve.Message letter) {
    return fields.isEmpty() ? letter : letter.toBuilder().header(HEADER, fields).build();
  }

  /** Returns the subscription that failed, if it is not the one that keeps the dead letter. */
  @Nullable String subscription() {
    return fields.get(SUBSCRIPTION) instanceof String name ? name : null;
  }

  /** Returns the version in the dead-letter topic; empty if there is none. */
  byte[] schemaVersion() {
    return fields.get(SCHEMA_VERSION) instanceof byte[] version ? version : new byte[0];
  }

  Set<String> encryptionKeys() {
    return fields.get(ENCRYPTION_KEYS) instanceof List<?> names
        ? names.stream().map(String::valueOf).collect(Collectors.toSet())
        : Set.of();
  }

  boolean isUndecrypted() {
    return Boolean.TRUE.equals(fields.get(UNDECRYPTED));
  }

  /** Builds the message that replays a saved dead letter, with its keys as they were stored. */
  TypedMessageBuilder<byte[]> newMessage(Producer<byte[]> producer, io.floatvalve.Message saved) {
    if (!hasKeysFor(saved.key())) {
      return MessageMapper.toPulsar(producer, SchemaType.BYTES, saved);
    }
    TypedMessageBuilder<byte[]> copy =
        MessageMapper.toPulsar(producer, SchemaType.BYTES, saved.toBuilder().key(null).build());
    restoreKeys(copy);
    return copy;
  }

  /** Returns false if the details have no key, or if somebody has changed the visible one. */
  private boolean hasKeysFor(@Nullable String visibleKey) {
    Object stored =
        fields.get(ORDERING_KEY) instanceof byte[] key
            ? new String(key, UTF_8)
            : fields.get(BINARY_KEY);
    return stored != null && stored.equals(Objects.requireNonNullElse(visibleKey, ""));
  }

  private void restoreKeys(TypedMessageBuilder<byte[]> copy) {
    if (fields.get(ORDERING_KEY) instanceof byte[] key) {
      copy.orderingKey(key);
    }
    if (fields.get(KEY) instanceof String key) {
      copy.key(key);
    } else if (fields.get(BINARY_KEY) instanceof String key) {
      restoreBinaryKey(copy, key);
    }
  }

  private static void restoreBinaryKey(TypedMessageBuilder<byte[]> copy, String key) {
    try {
      copy.keyBytes(Base64.getDecoder().decode(key));
    } catch (IllegalArgumentException e) {
      copy.key(key); // another program has marked a key as Base64 that is not
    }
  }
}
