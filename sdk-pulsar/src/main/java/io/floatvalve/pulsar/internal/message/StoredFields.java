package io.floatvalve.pulsar.internal.message;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.MessageAttachment;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.common.schema.SchemaInfo;
import org.apache.pulsar.common.schema.SchemaType;
import org.jspecify.annotations.Nullable;

/**
 * Converts the schema and the {@link NativeFields} of a message to the fields that an outbox
 * stores, and back. Each row has its schema, because the instance that relays it may run another
 * version of the application. The names of the fields are part of the stored format.
 */
public final class StoredFields {
  static final String KEY = "key";
  static final String BINARY_KEY = "binary-key";
  static final String ORDERING_KEY = "ordering-key";

  private static final String SCHEMA = "schema";
  private static final String SCHEMA_TYPE = "schema-type";
  private static final String SCHEMA_NAME = "schema-name";
  private static final String SCHEMA_PROPERTIES = "schema-properties";

  private StoredFields() {}

  /** {@code ofPublisher} is null for a publisher without a schema. */
  public static Map<String, Object> of(Message message, @Nullable SchemaInfo ofPublisher) {
    Map<String, Object> fields = new HashMap<>();
    NativeFields keys = NativeFields.keysOf(message);
    if (keys != null) {
      keys.copyKeysTo(fields);
    }
    NativeFields received = NativeFields.of(message);
    SchemaInfo own = received == null ? null : received.schemaFor(typeOf(ofPublisher));
    SchemaInfo schema = own == null ? ofPublisher : own;
    if (schema != null && schema.getType() != SchemaType.BYTES) {
      fields.put(SCHEMA, Objects.requireNonNullElse(schema.getSchema(), new byte[0]));
      fields.put(SCHEMA_TYPE, schema.getType().getValue());
      fields.put(SCHEMA_NAME, Objects.toString(schema.getName(), ""));
      fields.put(SCHEMA_PROPERTIES, Objects.requireNonNullElse(schema.getProperties(), Map.of()));
    }
    return fields;
  }

  /** Returns a message that keeps its schema and its keys in a publisher with this schema. */
  public static Message attach(
      Message message, Map<String, Object> fields, @Nullable SchemaInfo ofPublisher) {
    SchemaInfo schema = schemaIn(fields);
    boolean hasKeys = fields.containsKey(KEY) || fields.containsKey(ORDERING_KEY);
    boolean isOfPublisher =
        schema.getType() == SchemaType.BYTES && typeOf(ofPublisher) == SchemaType.BYTES;
    if (isOfPublisher && !hasKeys) {
      return message;
    }
    Message.Builder builder = message.toBuilder();
    MessageAttachment.set(
        builder,
        new NativeFields(
            message.key(),
            hasKeys ? (String) fields.get(KEY) : message.key(),
            (byte[]) fields.get(BINARY_KEY),
            (byte[]) fields.get(ORDERING_KEY),
            isOfPublisher ? null : schema));
    return builder.build();
  }

  private static SchemaInfo schemaIn(Map<String, Object> fields) {
    if (!(fields.get(SCHEMA_TYPE) instanceof Integer type)) {
      return Schema.BYTES.getSchemaInfo();
    }
    Map<String, String> properties = new HashMap<>();
    if (fields.get(SCHEMA_PROPERTIES) instanceof Map<?, ?> stored) {
      stored.forEach((name, value) -> properties.put((String) name, (String) value));
    }
    return SchemaInfo.builder()
        .type(SchemaType.valueOf(type))
        .name((String) fields.get(SCHEMA_NAME))
        .schema((byte[]) fields.get(SCHEMA))
        .properties(properties)
        .build();
  }

  private static SchemaType typeOf(@Nullable SchemaInfo schema) {
    return schema == null ? SchemaType.BYTES : schema.getType();
  }
}
