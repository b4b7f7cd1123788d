package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.AnnotationIntrospector;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBase;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBuilder;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.SettableBeanProperty;
import com.fasterxml.jackson.databind.deser.impl.NullsConstantProvider;
import com.fasterxml.jackson.databind.deser.std.StdValueInstantiator;
import com.fasterxml.jackson.databind.introspect.AnnotatedField;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.fasterxml.jackson.databind.type.ArrayType;
import com.fasterxml.jackson.databind.type.ReferenceType;
import com.fasterxml.jackson.databind.util.ClassUtil;
import io.floatvalve.jackson.internal.rules.ClassRules;
import io.floatvalve.jackson.internal.rules.OtherJackson;
import io.floatvalve.jackson.internal.rules.Spellings;
import io.floatvalve.jackson.internal.rules.TimeRules;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.List;

/** Wraps those of Jackson's own deserializers that would return a wrong value without an error. */
@SuppressWarnings("serial") // only newer versions of Jackson make it serializable
final class ReadingRules extends BeanDeserializerModifier {
  @Override
  public BeanDeserializerBuilder updateBuilder(
      DeserializationConfig config, BeanDescription bean, BeanDeserializerBuilder builder) {
    if (builder.getValueInstantiator().getClass() == StdValueInstantiator.class) {
      ClassRules.throwIfKotlin(bean.getBeanClass(), "com.fasterxml.jackson");
    }
    List<SettableBeanProperty> properties = new ArrayList<>();
    builder.getProperties().forEachRemaining(properties::add);
    for (SettableBeanProperty each : properties) {
      if (isPlainFinalContainer(each)) { // Go writes null for an empty list
        builder.addOrReplaceProperty(each.withNullProvider(NullsConstantProvider.skipper()), true);
      }
    }
    List<BeanPropertyDefinition> fields = bean.findProperties();
    boolean renames = !hasAnySetter(bean, config);
    for (BeanPropertyDefinition each : fields) {
      if ((renames && fields.stream().anyMatch(other -> hides(each, other)))
          || DataFields.isIgnoredAsGetter(each, bean.getClassInfo(), config)) {
        builder.removeProperty(each.getFullName());
      }
    }
    return builder;
  }

  private static boolean isPlainFinalContainer(SettableBeanProperty property) {
    return property.getMember() instanceof AnnotatedField field
        && Modifier.isFinal(field.getModifiers())
        && property.getType().isContainerType()
        && !field.hasAnnotation(JsonProperty.class)
        && property.getMetadata().getValueNulls() == null;
  }

  /** Lombok's setGift would take "gift" away from the parameter isGift, which is then missing. */
  private static boolean hides(BeanPropertyDefinition setter, BeanPropertyDefinition parameter) {
    return parameter.hasConstructorParameter()
        && setter.hasSetter()
        && !(setter.hasField() || setter.hasConstructorParameter() || setter.isExplicitlyIncluded())
        && setter.getRawPrimaryType() == parameter.getRawPrimaryType()
        && Spellings.areAlike(setter.getName(), parameter.getName());
  }

  @Override
  public JsonDeserializer<?> modifyDeserializer(
      DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> standard) {
    Class<?> type = bean.getBeanClass();
    String problem = OtherJackson.VERSION_3.inReading(type, bean.getClassInfo()::getAnnotation);
    if (problem != null && ClassRules.isStandard(standard)) {
      return Refusals.ofReading(problem);
    } else if (standard instanceof BeanDeserializerBase fields) {
      return modifyBean(config, bean, fields);
    } else if (!ClassRules.isStandard(standard)) {
      return standard;
    } else if (TimeRules.INSTANTS.contains(type)) {
      return new TimestampDeserializer(standard);
    }
    // Jackson 2 describes Integer as int.
    return NumberDeserializer.wrapIfNeeded(
        type.isPrimitive() ? standard.handledType() : type, standard);
  }

  private static JsonDeserializer<?> modifyBean(
      DeserializationConfig config, BeanDescription bean, BeanDeserializerBase standard) {
    Class<?> type = bean.getBeanClass();
    if (standard.getValueInstantiator().canCreateUsingDelegate()
        || Throwable.class.isAssignableFrom(type)
        || hasAnySetter(bean, config)) {
      return standard;
    } else if (ClassRules.isObjectId(type)) {
      return Refusals.ofObjectIdAsObject(standard);
    }
    Spellings spellings = DataFields.spellings(standard, bean, config);
    return ClassUtil.isNonStaticInnerClass(type) && standard instanceof BeanDeserializer inner
        ? ObjectDeserializer.ofInnerClass(inner, spellings)
        : new ObjectDeserializer(standard, spellings);
  }

  @Override
  public JsonDeserializer<?> modifyEnumDeserializer(
      DeserializationConfig config,
      JavaType type,
      BeanDescription bean,
      JsonDeserializer<?> standard) {
    return modifyDeserializer(config, bean, standard);
  }

  @Override
  public JsonDeserializer<?> modifyArrayDeserializer(
      DeserializationConfig config,
      ArrayType type,
      BeanDescription bean,
      JsonDeserializer<?> standard) {
    return ClassRules.isStandard(standard)
        ? NumberDeserializer.wrapIfNeeded(type.getRawClass(), standard)
        : standard;
  }

  @Override
  public JsonDeserializer<?> modifyReferenceDeserializer(
      DeserializationConfig config,
      ReferenceType type,
      BeanDescription bean,
      JsonDeserializer<?> standard) {
    return modifyDeserializer(config, bean, standard);
  }

  private static boolean hasAnySetter(BeanDescription bean, DeserializationConfig config) {
    AnnotationIntrospector annotations = config.getAnnotationIntrospector();
    return bean.findAnySetterAccessor() != null
        || bean.findProperties().stream()
            .map(BeanPropertyDefinition::getConstructorParameter)
            .anyMatch(each -> each != null && Boolean.TRUE.equals(annotations.hasAnySetter(each)));
  }
}
