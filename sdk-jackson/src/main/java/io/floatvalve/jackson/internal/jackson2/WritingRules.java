package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.ser.BeanPropertyWriter;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import com.fasterxml.jackson.databind.ser.std.BeanSerializerBase;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import io.floatvalve.jackson.internal.rules.ClassRules;
import io.floatvalve.jackson.internal.rules.OtherJackson;
import java.util.List;

/** Replaces those of Jackson's own serializers that would silently leave out a part of a value. */
@SuppressWarnings("serial") // only newer versions of Jackson make it serializable
final class WritingRules extends BeanSerializerModifier {
  @Override
  public List<BeanPropertyWriter> changeProperties(
      SerializationConfig config, BeanDescription bean, List<BeanPropertyWriter> fields) {
    fields.removeIf(each -> ClassRules.isLoaderOfEntity(each.getType().getRawClass()));
    return fields;
  }

  @Override
  public JsonSerializer<?> modifySerializer(
      SerializationConfig config, BeanDescription bean, JsonSerializer<?> standard) {
    Class<?> type = bean.getBeanClass();
    String problem =
        OtherJackson.VERSION_3.inWriting(
            type, bean.getClassInfo()::getAnnotation, config.getPropertyNamingStrategy() != null);
    if (!ClassRules.isStandard(standard)) {
      return standard;
    } else if (problem != null) {
      return Refusals.ofWriting(problem);
    } else if (standard.getClass().getName().endsWith(".jsr310.ser.ZonedDateTimeSerializer")) {
      return RegionSerializer.wrapIfNeeded(standard, config);
    } else if (ClassRules.isObjectId(type) && standard instanceof BeanSerializerBase) {
      return ToStringSerializer.instance;
    }
    // Jackson 2 throws by itself, unless the class has one of its annotations.
    return standard instanceof BeanSerializerBase fields
            && !fields.properties().hasNext()
            && bean.findAnyGetter() == null // older versions do not list it as a property
            && config.isEnabled(SerializationFeature.FAIL_ON_EMPTY_BEANS)
            && DataFields.existIn(bean.getClassInfo(), config)
        ? Refusals.ofWriting(ClassRules.withoutGetters(type))
        : standard;
  }

  @Override
  public JsonSerializer<?> modifyKeySerializer(
      SerializationConfig config, JavaType type, BeanDescription bean, JsonSerializer<?> standard) {
    return standard.getClass().getName().endsWith(".jsr310.ser.key.ZonedDateTimeKeySerializer")
        ? RegionSerializer.wrapKeysIfNeeded(standard, config)
        : standard;
  }
}
