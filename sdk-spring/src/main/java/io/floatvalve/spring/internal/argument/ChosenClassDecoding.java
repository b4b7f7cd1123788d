package io.floatvalve.spring.internal.argument;

import io.floatvalve.Message;

/**
 * Fails for a message that the application's converter would read as a subclass of the parameter,
 * unless the codec has read that subclass too. The listener would otherwise miss its fields.
 */
record ChosenClassDecoding(JsonConverter converter, Class<?> parameter, Decoding json)
    implements Decoding {
  @Override
  public Object decode(Message message) throws Exception {
    Object value = json.decode(message);
    Class<?> chosen = converter.chosenClass(parameter, message);
    if (chosen != parameter && !chosen.isInstance(value)) {
      throw new IllegalArgumentException(
          ("the MessageConverter '%s' would read this message as the subclass %s, whose fields the"
                  + " listener would miss. Add a bean Codec<%3$s> that reads the header __TypeId__,"
                  + " or make %3$s a sealed type")
              .formatted(converter.name(), chosen.getSimpleName(), parameter.getSimpleName()));
    }
    return value;
  }
}
