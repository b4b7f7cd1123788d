package io.floatvalve.spring;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBuilder;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import com.fasterxml.jackson.databind.module.SimpleModule;
import java.io.IOException;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/**
 * A mapper of Jackson 2, and two copies of it. Ignoring the case of names is slow, and mixes up
 * fields such as "e" and "E". So it is only for messages for which {@code noticingCase} has thrown.
 */
record Jackson2Mappers(
    ObjectMapper original, ObjectMapper noticingCase, ObjectMapper ignoringCase) {
  static Jackson2Mappers of(ObjectMapper original) {
    ObjectMapper noticing = new ObjectMapper(original) {}; // copy() throws for most subclasses
    noticing.registerModule(new SimpleModule().setDeserializerModifier(new NothingIsIgnored()));
    ObjectMapper ignoring = new ObjectMapper(original) {};
    ignoring.setConfig(
        ignoring.getDeserializationConfig().with(MapperFeature.ACCEPT_CASE_INSENSITIVE_PROPERTIES));
    return new Jackson2Mappers(original, noticing.addHandler(new OtherCase()), ignoring);
  }

  /** With {@code ignoreUnknown}, Jackson would not show unknown names to a handler. */
  @SuppressWarnings("serial") // only newer versions of Jackson make it serializable
  private static final class NothingIsIgnored extends BeanDeserializerModifier {
    @Override
    public BeanDeserializerBuilder updateBuilder(
        DeserializationConfig config, BeanDescription bean, BeanDeserializerBuilder builder) {
      builder.setIgnoreUnknownProperties(false);
      return builder;
    }
  }

  private static final class OtherCase extends DeserializationProblemHandler {
    @Override
    public boolean handleUnknownProperty(
        DeserializationContext context,
        JsonParser parser,
        @Nullable JsonDeserializer<?> owner,
        Object bean,
        String name)
        throws IOException {
      Collection<Object> known = owner == null ? null : owner.getKnownPropertyNames();
      if (known != null && known.stream().map(String::valueOf).anyMatch(name::equalsIgnoreCase)) {
        throw new IOException("a name has another case");
      }
      return false;
    }
  }
}
