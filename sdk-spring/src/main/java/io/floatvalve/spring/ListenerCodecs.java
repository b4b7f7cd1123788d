package io.floatvalve.spring;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.core.ParameterizedTypeReference;
import org.springframework.core.ResolvableType;

/** Chooses how the messages of a listener become its argument. */
final class ListenerCodecs {

  private final ListableBeanFactory beans;

  ListenerCodecs(ListableBeanFactory beans) {
    this.beans = beans;
  }

  Codec<?> of(ListenerMethod listener) {
    ResolvableType type = listener.valueType();
    Codec<?> own =
        beans
            .<Codec<?>>getBeanProvider(ResolvableType.forClassWithGenerics(Codec.class, type))
            .getIfAvailable();
    if (own != null) {
      return own;
    } else if (type.toClass() == String.class) {
      return Codec.text();
    } else if (type.toClass() == byte[].class) {
      return Codec.bytes();
    } else if (type.toClass() == Message.class) {
      return new WholeMessage();
    }
    return beans.getBean(JsonCodecs.class).of(ParameterizedTypeReference.forType(type.getType()));
  }

  private static final class WholeMessage implements Codec<Message> {
    @Override
    public Message encode(Message value) {
      return value;
    }

    @Override
    public Message decode(Message message) {
      return message;
    }
  }
}
