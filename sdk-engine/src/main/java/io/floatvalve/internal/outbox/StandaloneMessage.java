package io.floatvalve.internal.outbox;

import io.floatvalve.Message;
import java.util.Map;

/**
 * A message that any publisher of its destination can send, because it contains what its own
 * publisher would have added, such as the routing key or the schema.
 *
 * @param brokerFields what the properties of a message cannot express. The values have the types of
 *     headers, and the names are part of the stored format
 */
public record StandaloneMessage(Message message, Map<String, Object> brokerFields) {}
