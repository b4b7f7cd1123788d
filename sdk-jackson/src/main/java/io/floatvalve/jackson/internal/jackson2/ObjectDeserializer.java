package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonStreamContext;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.deser.BeanDeserializer;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import io.floatvalve.jackson.internal.rules.ObjectNames;
import io.floatvalve.jackson.internal.rules.Outline;
import io.floatvalve.jackson.internal.rules.Spellings;
import java.io.IOException;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reads a class through a {@link RenamingParser}, and throws if it knows no name of the payload. A
 * nested object may have only unknown names, as when it lists the fields that have changed.
 */
@SuppressWarnings("serial") // the mapper is never serialised
final class ObjectDeserializer extends DelegatingDeserializer {
  private interface Reading {
    Object apply(JsonParser parser) throws IOException;
  }

  /** A deserializer of the application may pass a part of the payload to the mapper, without it. */
  static final Object WHOLE_PAYLOAD = new Object();

  private final Spellings spellings;

  ObjectDeserializer(JsonDeserializer<?> standard, Spellings spellings) {
    super(standard);
    this.spellings = spellings;
  }

  /** Jackson creates an inner class only if its deserializer has this type, and then fills it. */
  static JsonDeserializer<?> ofInnerClass(BeanDeserializer standard, Spellings spellings) {
    return new BeanDeserializer(standard) {
      @Override
      public Object deserialize(JsonParser parser, DeserializationContext context, Object bean)
          throws IOException {
        return fill(
            names(spellings, context), parser, json -> super.deserialize(json, context, bean));
      }
    };
  }

  @Override
  protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> standard) {
    return new ObjectDeserializer(standard, spellings);
  }

  @Override
  public JsonDeserializer<?> createContextual(
      DeserializationContext context, @Nullable BeanProperty field) throws JsonMappingException {
    JsonDeserializer<?> contextual = super.createContextual(context, field);
    Set<String> ignored = DataFields.ignoredBy(field, context.getConfig());
    return ignored.isEmpty()
        ? contextual
        : new ObjectDeserializer(contextual.getDelegatee(), spellings.ignoring(ignored));
  }

  /** It adds only one frame to the stack, because a tree can have hundreds of levels. */
  @Override
  public Object deserialize(JsonParser parser, DeserializationContext context) throws IOException {
    if (!isAtObject(parser)) {
      return _delegatee.deserialize(parser, context);
    }
    ObjectNames names = names(spellings, context);
    boolean topLevel =
        parser == context.getParser()
            && context.getAttribute(WHOLE_PAYLOAD) != null
            && parser.hasToken(JsonToken.START_OBJECT)
            && isTopLevel(parser.getParsingContext().getParent());
    Object value;
    try {
      value = _delegatee.deserialize(new RenamingParser(parser, names), context);
    } catch (IOException | RuntimeException e) {
      if (topLevel && parser.hasToken(JsonToken.END_OBJECT)) {
        names.requireKnownName(); // a constructor that misses a field would hide the reason
      }
      names.failedWith(e);
      throw e;
    }
    if (topLevel) {
      names.requireKnownName();
    }
    return value;
  }

  @Override
  public Object deserialize(JsonParser parser, DeserializationContext context, Object merged)
      throws IOException {
    return fill(
        names(spellings, context), parser, json -> super.deserialize(json, context, merged));
  }

  private static Object fill(ObjectNames names, JsonParser parser, Reading standard)
      throws IOException {
    try {
      return standard.apply(isAtObject(parser) ? new RenamingParser(parser, names) : parser);
    } catch (IOException | RuntimeException e) {
      names.failedWith(e);
      throw e;
    }
  }

  private static ObjectNames names(Spellings spellings, DeserializationContext context) {
    return new ObjectNames(spellings, (Outline) context.getAttribute(Outline.class));
  }

  private static boolean isAtObject(JsonParser parser) {
    return parser.hasToken(JsonToken.START_OBJECT) || parser.hasToken(JsonToken.FIELD_NAME);
  }

  private static boolean isTopLevel(JsonStreamContext around) {
    return around.inArray() ? isTopLevel(around.getParent()) : around.inRoot();
  }
}
