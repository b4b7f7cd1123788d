package io.floatvalve.spring.internal.argument;

import static io.floatvalve.spring.internal.connection.BootBeans.field;

import io.floatvalve.Message;
import io.floatvalve.jackson.internal.rules.Subclasses;
import io.floatvalve.spring.internal.json.FieldNames;
import io.floatvalve.spring.internal.json.MapperCodec;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.springframework.amqp.core.MessageProperties;
import org.springframework.amqp.support.converter.ClassMapper;
import org.springframework.amqp.support.converter.MessageConverter;

/** Reads the settings of one of Spring AMQP's converters for JSON, of Jackson 2 or 3. */
record JsonConverter(String name, MessageConverter converter, ClassMapper classMapper) {
  /** Compared by name, because each version of Spring AMQP has only some of them. */
  private static final Set<String> CLASSES =
      Set.of(
          "org.springframework.amqp.support.converter.Jackson2JsonMessageConverter",
          "org.springframework.amqp.support.converter.JacksonJsonMessageConverter");

  static Optional<JsonConverter> of(String name, MessageConverter converter) {
    return CLASSES.contains(converter.getClass().getName())
        ? Optional.of(new JsonConverter(name, converter, classMapperOf(converter)))
        : Optional.empty();
  }

  List<FieldNames.Difference> otherNames(MapperCodec<?> codec) {
    return FieldNames.compare(codec, Objects.requireNonNull(field(converter, "objectMapper")));
  }

  /** Returns the subclasses that the type IDs of its mapping choose for this parameter. */
  Map<String, Class<?>> mappedSubclasses(Class<?> parameter) {
    Map<String, Class<?>> chosen = new TreeMap<>();
    if (field(classMapper, "idClassMapping") instanceof Map<?, ?> mapping) {
      for (Object id : mapping.keySet()) {
        MessageProperties properties = new MessageProperties();
        properties.setInferredArgumentType(parameter);
        properties.setHeader("__TypeId__", id);
        if (mapping.get(id) instanceof Class<?> type
            && type != parameter
            && parameter.isAssignableFrom(type)
            && classMapper.toClass(properties) == type) {
          chosen.put(id.toString(), type);
        }
      }
    }
    return chosen;
  }

  /** Returns the subclass that the converter chooses for this message, or else the parameter. */
  Class<?> chosenClass(Class<?> parameter, Message message) {
    MessageProperties properties = new MessageProperties();
    properties.setInferredArgumentType(parameter);
    properties.setType(message.type());
    properties.getHeaders().putAll(message.headers());
    properties
        .getHeaders()
        .computeIfPresent("__TypeId__", (name, any) -> Subclasses.typeId(message));
    try {
      Class<?> chosen = classMapper.toClass(properties);
      return parameter.isAssignableFrom(chosen) ? chosen : parameter;
    } catch (
        RuntimeException e) { // the class is unknown or not trusted, as that of another service
      return parameter;
    }
  }

  boolean mayChooseClasses() {
    return field(converter, "classMapper") != null
        || Boolean.TRUE.equals(field(converter, "typeMapperSet"))
        || String.valueOf(field(classMapper, "typePrecedence")).equals("TYPE_ID");
  }

  private static ClassMapper classMapperOf(MessageConverter converter) {
    return (ClassMapper)
        Objects.requireNonNullElse(
            field(converter, "classMapper"), field(converter, "javaTypeMapper"));
  }
}
