package io.floatvalve.spring.internal.argument;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.jackson.internal.rules.JsonMessages;
import io.floatvalve.spring.JsonCodecs;
import java.lang.reflect.Type;
import java.util.List;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.ParameterizedTypeReference;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;

/** Chooses how the messages of a listener become its argument. */
public record ListenerCodecs(ConfigurableListableBeanFactory beans) {
  private static final boolean SPRING_AMQP =
      ClassUtils.isPresent(
          "org.springframework.amqp.support.converter.MessageConverter",
          ListenerCodecs.class.getClassLoader());

  /** Throws if the listener would misread its messages, and warns of what has no effect. */
  public Codec<?> of(ListenerMethod listener) {
    ListenerAnnotations annotations = new ListenerAnnotations(listener);
    annotations.requirePayload();
    annotations.reportIgnored();
    Codec<?> own =
        beans
            .<Codec<?>>getBeanProvider(
                ResolvableType.forClassWithGenerics(Codec.class, listener.valueType()))
            .getIfAvailable();
    Decoding plain = own == null ? decoding(listener) : own::decode;
    Decoding validated = new ListenerValidation(beans, listener, annotations).after(plain);
    return own != null && validated.equals(plain) ? own : validated;
  }

  private Decoding decoding(ListenerMethod listener) {
    ResolvableType type = listener.valueType();
    if (type.toClass() == Message.class) {
      return message -> message;
    }
    boolean jsonConverter = SPRING_AMQP && new ConverterCheck(beans).compareFormats(listener);
    if (type.toClass() == String.class) {
      return new JsonStrings(listener, jsonConverter)::text;
    } else if (type.toClass() == byte[].class) {
      return JsonStrings::bytes;
    }
    Codec<?> json = json(type.getType());
    Decoding checked = json::decode;
    if (jsonConverter) {
      var check = new ConverterCheck(beans);
      check.compareJson(listener, json);
      checked = check.requiringChosenClass(type.toClass(), checked);
    }
    if (JsonMessages.cannotCreate(type.toClass(), json)) {
      listener.warn(
          ("the mapper cannot create %s, and a message can choose only among the subclasses of a"
                  + " sealed type. Make it sealed, or add @JsonTypeInfo")
              .formatted(type.toClass().getName()));
    }
    Decoding single = PlainTextDecoding.orElse(type.toClass(), checked);
    return listener.takesBatch()
        ? JsonArray.orElse(
            listener,
            single,
            json(ResolvableType.forClassWithGenerics(List.class, type).getType())::decode)
        : single;
  }

  private Codec<?> json(Type type) {
    return beans.getBean(JsonCodecs.class).of(ParameterizedTypeReference.forType(type));
  }
}
