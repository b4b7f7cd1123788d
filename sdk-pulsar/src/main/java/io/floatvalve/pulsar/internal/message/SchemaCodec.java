package io.floatvalve.pulsar.internal.message;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import java.util.Objects;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.schema.KeyValueSchema;
import org.apache.pulsar.common.schema.KeyValueEncodingType;
import org.apache.pulsar.common.schema.SchemaInfo;
import org.apache.pulsar.common.schema.SchemaType;

/** Encodes and decodes values with a schema of Pulsar's client. */
public record SchemaCodec<T>(Schema<T> schema) implements Codec<T> {
  public SchemaCodec {
    Objects.requireNonNull(schema, "schema");
    if (schema instanceof KeyValueSchema<?, ?> pair
        && pair.getKeyValueEncodingType() == KeyValueEncodingType.SEPARATED) {
      throw new IllegalArgumentException(
          "key-value schemas with the encoding SEPARATED are not supported: use INLINE, or use a"
              + " schema for the value only and set the key with Message.Builder.key. A consumer"
              + " can use Schema.AUTO_CONSUME()");
    }
    if (isUndefined(schema) && !EncodedSchema.isAutoConsume(schema)) {
      throw new IllegalArgumentException(
          "AUTO_PRODUCE_BYTES, and AUTO_CONSUME within a key-value schema, are not supported: name"
              + " the schema, or use Codec.bytes()");
    }
  }

  private static boolean isUndefined(Schema<?> schema) {
    try {
      var unused = schema.getSchemaInfo();
      return schema.requireFetchingSchemaInfo();
    } catch (IllegalStateException e) { // thrown by AUTO_PRODUCE_BYTES
      return true;
    }
  }

  @Override
  public Message encode(T value) {
    return Message.of(unshared(schema.encode(value)));
  }

  @Override
  public T decode(Message message) {
    return schema.decode(unshared(message.payload()));
  }

  /**
   * Decodes a payload with the publisher's version of the schema. A tombstone is null, or a key
   * without a value.
   */
  @SuppressWarnings({
    "unchecked",
    "NullAway"
  }) // the schema decodes values of type T, which may be null
  public T decode(Message received, org.apache.pulsar.client.api.Message<?> message) {
    EncodedSchema written = (EncodedSchema) message.getReaderSchema().orElseThrow();
    Object pair =
        written.decodeSeparated(message, received.isTombstone() ? null : received.payload());
    if (pair != null || received.isTombstone()) {
      return (T) pair;
    }
    return (T) written.decodeValue(unshared(received.payload()), message.getSchemaVersion());
  }

  /** Copies the payload for schemas of bytes, whose values would share its array. */
  private byte[] unshared(byte[] payload) {
    SchemaInfo info = schema.getSchemaInfo();
    return info == null || info.getType() == SchemaType.BYTES ? payload.clone() : payload;
  }
}
