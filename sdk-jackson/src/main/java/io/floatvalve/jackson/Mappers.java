package io.floatvalve.jackson;

import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.BeanDeserializerBuilder;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.bean.BeanDeserializerBase;
import tools.jackson.databind.introspect.BeanPropertyDefinition;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.type.ArrayType;

/** The mappers of codecs to which the application has passed none. */
final class Mappers {
  /** It never has Kotlin's module, which would rename fields that other services read. */
  static final JsonMapper WRITING = new JsonMapper();

  private static final List<JacksonModule> KOTLIN = KotlinModules.find();

  static final JsonMapper EXACT_CASE = builder().build();
  static final JsonMapper ANY_CASE =
      builder()
          .enable(MapperFeature.ACCEPT_CASE_INSENSITIVE_PROPERTIES)
          .disable(DeserializationFeature.EAGER_DESERIALIZER_FETCH)
          .build();

  private Mappers() {}

  private static JsonMapper.Builder builder() {
    return JsonMapper.builder()
        .addModules(KOTLIN)
        .addModule(new SimpleModule("floatvalve").setDeserializerModifier(new Modifier()));
  }

  private static final class Modifier extends ValueDeserializerModifier {
    private static final long serialVersionUID = 1;

    /**
     * Jackson skips a field that has only a getter. As an unknown field, it is skipped too, but
     * {@link UnknownFields} sees it. An "any setter" would receive it, so that case stays as it is.
     */
    @Override
    public List<BeanPropertyDefinition> updateProperties(
        DeserializationConfig config,
        BeanDescription.Supplier bean,
        List<BeanPropertyDefinition> properties) {
      List<BeanPropertyDefinition> kept = new ArrayList<>(properties);
      if (bean.get().findAnySetterAccessor() == null) {
        kept.removeIf(each -> !each.couldDeserialize() && !each.isExplicitlyIncluded());
      }
      return kept;
    }

    /** The mapper ignores unknown fields anyway, and {@link UnknownFields} must see them. */
    @Override
    public BeanDeserializerBuilder updateBuilder(
        DeserializationConfig config,
        BeanDescription.Supplier bean,
        BeanDeserializerBuilder builder) {
      builder.setIgnoreUnknownProperties(false);
      builder.setValueInstantiator(KotlinDefaults.wrapIfNeeded(builder.getValueInstantiator()));
      return builder;
    }

    @Override
    public ValueDeserializer<?> modifyDeserializer(
        DeserializationConfig config,
        BeanDescription.Supplier bean,
        ValueDeserializer<?> standard) {
      Class<?> type = bean.getBeanClass();
      if (TimestampDeserializer.TYPES.contains(type)) {
        return new TimestampDeserializer(standard);
      }
      if (KotlinDefaults.isKotlin(type)) {
        return standard instanceof BeanDeserializerBase fields
            ? KotlinNames.wrapIfNeeded(fields, bean.get(), WRITING.serializationConfig())
            : KotlinValueClass.wrapIfNeeded(standard, type);
      }
      ValueDeserializer<?> checked = IntegerDeserializer.wrapIfInteger(type, standard);
      return type.isPrimitive() ? new PrimitiveDeserializer(checked) : checked;
    }

    @Override
    public ValueDeserializer<?> modifyArrayDeserializer(
        DeserializationConfig config,
        ArrayType type,
        BeanDescription.Supplier bean,
        ValueDeserializer<?> standard) {
      return IntegerDeserializer.wrapIfInteger(type.getRawClass(), standard);
    }
  }
}
