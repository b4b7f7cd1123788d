package io.floatvalve.pulsar.internal.message;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SchemaSerializationException;
import org.apache.pulsar.client.api.schema.Field;
import org.apache.pulsar.client.api.schema.GenericRecord;
import org.apache.pulsar.client.api.schema.KeyValueSchema;
import org.apache.pulsar.common.schema.KeyValue;
import org.apache.pulsar.common.schema.KeyValueEncodingType;
import org.apache.pulsar.common.schema.SchemaInfo;
import org.apache.pulsar.common.schema.SchemaType;
import org.jspecify.annotations.Nullable;

/**
 * Decodes for {@code AUTO_CONSUME} the key-value messages of one topic that have the encoding
 * SEPARATED. Their payload is only the value, so Pulsar's schema cannot decode them by itself.
 * Thread-safe.
 */
final class SeparatedKeyValues {
  private final Function<byte[], CompletableFuture<@Nullable SchemaInfo>> lookup;
  private final Map<ByteBuffer, Optional<KeyValueSchema<?, ?>>> byVersion =
      new ConcurrentHashMap<>();

  SeparatedKeyValues(Function<byte[], CompletableFuture<@Nullable SchemaInfo>> lookup) {
    this.lookup = lookup;
  }

  /** Returns null if the message has another schema. May wait for the broker. */
  @Nullable GenericRecord decode(Message<?> message, byte @Nullable [] payload) {
    byte[] version = message.getSchemaVersion();
    if (version == null) {
      return null;
    }
    KeyValueSchema<?, ?> schema = schemaOf(version).orElse(null);
    if (schema == null) {
      return null;
    }
    byte[] key = message.getKeyBytes();
    return new Pair(
        new KeyValue<>(
            key == null ? null : schema.getKeySchema().decode(key),
            payload == null ? null : schema.getValueSchema().decode(payload.clone())),
        version);
  }

  private Optional<KeyValueSchema<?, ?>> schemaOf(byte[] version) {
    Optional<KeyValueSchema<?, ?>> known = byVersion.get(ByteBuffer.wrap(version));
    if (known == null) {
      SchemaInfo info = await(version);
      known =
          info != null
                  && info.getType() == SchemaType.KEY_VALUE
                  && Schema.getSchema(info) instanceof KeyValueSchema<?, ?> pair
                  && pair.getKeyValueEncodingType() == KeyValueEncodingType.SEPARATED
              ? Optional.of(pair)
              : Optional.empty();
      byVersion.put(ByteBuffer.wrap(version.clone()), known);
    }
    return known;
  }

  private @Nullable SchemaInfo await(byte[] version) {
    try {
      return lookup.apply(version).get();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new SchemaSerializationException(e);
    } catch (ExecutionException e) {
      throw new SchemaSerializationException(e.getCause());
    }
  }

  /** Has no fields, like the record that Pulsar's client returns for such a message. */
  private static final class Pair implements GenericRecord {
    private final KeyValue<?, ?> pair;
    private final byte[] version;

    Pair(KeyValue<?, ?> pair, byte[] version) {
      this.pair = pair;
      this.version = version;
    }

    @Override
    public byte[] getSchemaVersion() {
      return version;
    }

    @Override
    public List<Field> getFields() {
      return List.of();
    }

    @Override
    public @Nullable Object getField(String name) {
      return null;
    }

    @Override
    public SchemaType getSchemaType() {
      return SchemaType.KEY_VALUE;
    }

    @Override
    public Object getNativeObject() {
      return pair;
    }

    @Override
    public String toString() {
      return pair.toString();
    }
  }
}
