package io.floatvalve.pulsar.internal.message;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.schema.SchemaInfoProvider;
import org.apache.pulsar.common.schema.SchemaInfo;
import org.apache.pulsar.common.schema.SchemaType;
import org.jspecify.annotations.Nullable;

/**
 * A schema for payloads that are already encoded. Pulsar's client registers it with the topic like
 * the original schema, but does not change the payloads.
 *
 * <p>Each Pulsar producer and consumer needs its own object, because Pulsar's client stores the
 * schema versions of the topic in it.
 */
public final class EncodedSchema implements Schema<byte[]> {
  private static final Class<?> AUTO_CONSUME = Schema.AUTO_CONSUME().getClass();
  private static final SchemaInfo ANY =
      SchemaInfo.builder()
          .name("AutoConsume")
          .type(SchemaType.AUTO_CONSUME)
          .schema(new byte[0])
          .properties(Map.of())
          .build();

  private final @Nullable Schema<?> values;
  private final SchemaInfo info;
  private final SeparatedKeyValues pairs = new SeparatedKeyValues(this::lookUp);
  private volatile @Nullable SchemaInfoProvider versions;

  private EncodedSchema(@Nullable Schema<?> values, SchemaInfo info) {
    this.values = values;
    this.info = info;
  }

  /**
   * Returns a schema for payloads that another schema has encoded.
   *
   * @param values the schema that has encoded the payloads; null if they have no schema
   */
  public static EncodedSchema of(@Nullable Schema<?> values) {
    return values == null
        ? new EncodedSchema(null, Schema.BYTES.getSchemaInfo())
        : new EncodedSchema(copy(values), isAutoConsume(values) ? ANY : values.getSchemaInfo());
  }

  public static boolean isAutoConsume(Schema<?> schema) {
    return AUTO_CONSUME.isInstance(schema);
  }

  /** A clone of AUTO_CONSUME would keep the schema versions of another topic. */
  private static Schema<?> copy(Schema<?> values) {
    return isAutoConsume(values) ? Schema.AUTO_CONSUME() : values.clone();
  }

  /**
   * Like {@link #of(Schema)}, but the schema is not registered with the topic. The broker learns
   * that the consumer accepts any schema. Otherwise it would reject other consumers that have a
   * schema, as long as the topic has none.
   */
  public static EncodedSchema unregistered(@Nullable Schema<?> values) {
    return new EncodedSchema(values == null ? null : copy(values), ANY);
  }

  /** Returns a schema for payloads of which only the {@link SchemaInfo} is known. */
  public static EncodedSchema of(SchemaInfo info) {
    return new EncodedSchema(null, info);
  }

  /**
   * Decodes a payload.
   *
   * @param version the version of the topic's schema with which the payload was encoded, or null
   */
  @Nullable Object decodeValue(byte[] payload, byte @Nullable [] version) {
    if (values == null) {
      return payload;
    }
    if (version == null && isAutoConsume(values)) {
      return values.decode(payload, new byte[0]); // the version of a message without a schema
    }
    return version == null || !values.supportSchemaVersioning()
        ? values.decode(payload)
        : values.decode(payload, version);
  }

  /** Returns null unless {@code AUTO_CONSUME} has met a key-value message with a separate key. */
  @Nullable Object decodeSeparated(Message<?> message, byte @Nullable [] payload) {
    return values != null && isAutoConsume(values) ? pairs.decode(message, payload) : null;
  }

  /**
   * Looks up the schema with which a received message was written. The result is null if the
   * message has none, or if it was deleted.
   */
  public static CompletableFuture<@Nullable SchemaInfo> writerOf(Message<byte[]> message) {
    return message.getReaderSchema().orElse(null) instanceof EncodedSchema reader
        ? reader.lookUp(message.getSchemaVersion())
        : CompletableFuture.completedFuture(null);
  }

  /** Like {@link #writerOf}, for a version in the topic whose consumer has this object. */
  public CompletableFuture<@Nullable SchemaInfo> lookUp(byte @Nullable [] version) {
    SchemaInfoProvider from = versions;
    return version == null || version.length == 0 || from == null
        ? CompletableFuture.completedFuture(null)
        : from.getSchemaByVersion(version);
  }

  /** Returns whether the consumer of a message has no schema. */
  public static boolean isReadAsBytes(Message<byte[]> message) {
    return message.getReaderSchema().orElse(null) instanceof EncodedSchema reader
        && reader.values == null;
  }

  @Override
  public byte[] encode(byte[] payload) {
    return payload;
  }

  @Override
  public byte[] decode(byte[] payload) {
    return payload;
  }

  @Override
  public byte[] decode(byte[] payload, byte[] version) {
    return payload;
  }

  @Override
  public boolean supportSchemaVersioning() {
    return true;
  }

  @Override
  public void setSchemaInfoProvider(SchemaInfoProvider client) {
    SchemaInfoProvider versions = new SchemaLookup(client);
    this.versions = versions;
    if (values != null && values.supportSchemaVersioning()) {
      values.setSchemaInfoProvider(versions);
    }
  }

  @Override
  public SchemaInfo getSchemaInfo() {
    return info;
  }

  /** Returns this object, because each producer or consumer already has its own. */
  @Override
  @SuppressWarnings("MethodDoesntCallSuperMethod")
  public Schema<byte[]> clone() {
    return this;
  }
}
