package io.floatvalve.jackson;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.bean.BeanDeserializerBase;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.introspect.BeanPropertyDefinition;
import tools.jackson.databind.introspect.ClassIntrospector;
import tools.jackson.databind.util.TokenBuffer;

/**
 * Reads the properties of a Kotlin class under the names with which they are written. Jackson
 * writes the name of the getter, such as {@code paid} for {@code isPaid}, but expects that of the
 * constructor's parameter. Unlike an alias, a written name counts only if the other one is missing,
 * because another publisher may use it for something else.
 */
final class KotlinNames extends DelegatingDeserializer {
  private final Map<String, String> expectedByWritten;

  private KotlinNames(ValueDeserializer<?> standard, Map<String, String> expectedByWritten) {
    super(standard);
    this.expectedByWritten = expectedByWritten;
  }

  static ValueDeserializer<?> wrapIfNeeded(
      BeanDeserializerBase standard, BeanDescription read, SerializationConfig writing) {
    ClassIntrospector classes = writing.classIntrospectorInstance();
    BeanDescription written =
        classes.introspectForSerialization(
            read.getType(), classes.introspectClassAnnotations(read.getType()));
    Map<String, String> names = new HashMap<>();
    for (BeanPropertyDefinition from : written.findProperties()) {
      for (BeanPropertyDefinition to : read.findProperties()) {
        if (from.hasGetter()
            && isGetterOf(to.getInternalName(), from.getGetter().getName())
            && standard.hasProperty(to.getName())
            && !standard.hasProperty(from.getName())) {
          names.put(from.getName(), to.getName());
        }
      }
    }
    return names.isEmpty() ? standard : new KotlinNames(standard, names);
  }

  /** The compiler adds a suffix if the property is internal, or its type is a value class. */
  private static boolean isGetterOf(String property, String method) {
    String name = method.replaceFirst("[-$].*", "");
    return name.equals(property) || name.equalsIgnoreCase("get" + property);
  }

  @Override
  protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> standard) {
    return new KotlinNames(standard, expectedByWritten);
  }

  @Override
  public Object deserialize(JsonParser parser, DeserializationContext context) {
    // After the type id of a subclass, the parser is already inside the object.
    if (!parser.isExpectedStartObjectToken() && !parser.hasToken(JsonToken.PROPERTY_NAME)) {
      return super.deserialize(parser, context);
    }
    Map<String, TokenBuffer> fields = new LinkedHashMap<>();
    String name = parser.isExpectedStartObjectToken() ? parser.nextName() : parser.currentName();
    for (; name != null; name = parser.nextName()) {
      parser.nextToken();
      fields.put(name, context.bufferAsCopyOfValue(parser));
    }
    TokenBuffer renamed = context.bufferForInputBuffering(parser);
    renamed.writeStartObject();
    fields.forEach(
        (written, value) -> {
          String expected = expectedByWritten.getOrDefault(written, written);
          renamed.writeName(fields.containsKey(expected) ? written : expected);
          renamed.append(value);
        });
    renamed.writeEndObject();
    return super.deserialize(renamed.asParserOnFirstToken(context, parser), context);
  }
}
