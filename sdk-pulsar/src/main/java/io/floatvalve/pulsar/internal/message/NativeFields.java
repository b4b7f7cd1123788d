package io.floatvalve.pulsar.internal.message;

import io.floatvalve.internal.spi.MessageAttachment;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.TypedMessageBuilder;
import org.apache.pulsar.common.schema.SchemaInfo;
import org.apache.pulsar.common.schema.SchemaType;
import org.jspecify.annotations.Nullable;

/**
 * The keys and the schema of a received message, as Pulsar has stored them. Floatvalve's {@code
 * Message} has only one key of text, and no schema. So this object is attached to it, and a message
 * that is published again keeps its binary key, its ordering key and its schema. Immutable.
 */
public final class NativeFields {
  private static final long LOOKUP_SECONDS = 5;

  private final @Nullable String visibleKey;
  private final @Nullable String key;
  private final byte @Nullable [] binaryKey;
  private final byte @Nullable [] orderingKey;
  private final boolean keepsSchema; // also in a publisher with another type of schema
  private final CompletableFuture<@Nullable SchemaInfo> schema;

  public NativeFields(Message<byte[]> message) {
    visibleKey = MessageMapper.key(message);
    key = message.hasKey() ? message.getKey() : null;
    binaryKey = key != null && message.hasBase64EncodedKey() ? binaryKey(message) : null;
    orderingKey = message.hasOrderingKey() ? message.getOrderingKey() : null;
    keepsSchema = FailureProperties.isDeadLetter(message);
    schema = EncodedSchema.writerOf(message);
  }

  /** Creates the fields of a message from an outbox. */
  NativeFields(
      @Nullable String visibleKey,
      @Nullable String key,
      byte @Nullable [] binaryKey,
      byte @Nullable [] orderingKey,
      @Nullable SchemaInfo schema) {
    this.visibleKey = visibleKey;
    this.key = key;
    this.binaryKey = binaryKey;
    this.orderingKey = orderingKey;
    this.keepsSchema = true;
    this.schema = CompletableFuture.completedFuture(schema);
  }

  private static byte @Nullable [] binaryKey(Message<byte[]> message) {
    try {
      return message.getKeyBytes();
    } catch (IllegalArgumentException e) {
      return null; // another program has marked a key as Base64 that is not
    }
  }

  /** Returns whether a message has more than a key of text, which Floatvalve's message can hold. */
  static boolean areNeededFor(Message<byte[]> message) {
    return message.hasOrderingKey()
        || message.getSchemaVersion() != null
        || (message.hasKey() && (message.hasBase64EncodedKey() || "".equals(message.getKey())));
  }

  /** Returns the fields of a received message, or null if it needs none. */
  public static @Nullable NativeFields of(io.floatvalve.Message message) {
    return MessageAttachment.of(message) instanceof NativeFields fields ? fields : null;
  }

  /** Like {@link #of}, but also null if the application has changed the key. */
  static @Nullable NativeFields keysOf(io.floatvalve.Message message) {
    NativeFields fields = of(message);
    return fields != null && Objects.equals(fields.visibleKey, message.key()) ? fields : null;
  }

  @Nullable String partitionKey() {
    return key;
  }

  public void copyKeysTo(TypedMessageBuilder<byte[]> b) {
    if (binaryKey != null) {
      b.keyBytes(binaryKey);
    } else if (key != null) {
      b.key(key);
    }
    if (orderingKey != null) {
      b.orderingKey(orderingKey);
    }
  }

  void copyKeysTo(Map<String, Object> fields) {
    if (key != null) {
      fields.put(StoredFields.KEY, key);
    }
    if (binaryKey != null) {
      fields.put(StoredFields.BINARY_KEY, binaryKey);
    }
    if (orderingKey != null) {
      fields.put(StoredFields.ORDERING_KEY, orderingKey);
    }
  }

  /**
   * Waits until the broker has sent the schema, because a publisher cannot wait for it. Pulsar's
   * client caches each version.
   */
  public void awaitSchema() {
    try {
      schema.get(LOOKUP_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      // The message can still be handled. A publisher that needs the schema does not send it.
    }
  }

  /** Returns whether a publisher with this type of schema could change the message's meaning. */
  boolean lacksSchemaFor(SchemaType publisher) {
    return !isSchemaKnown() && (keepsSchema || publisher != SchemaType.BYTES);
  }

  /**
   * Returns the schema with which the message must be published, or null for the publisher's. A
   * publisher of bytes may collect messages of unrelated schemas in one topic.
   */
  @Nullable SchemaInfo schemaFor(SchemaType publisher) {
    SchemaInfo info = isSchemaKnown() ? schema.join() : null;
    return info != null && (keepsSchema || info.getType() == publisher) ? info : null;
  }

  private boolean isSchemaKnown() {
    return schema.isDone() && !schema.isCompletedExceptionally();
  }
}
