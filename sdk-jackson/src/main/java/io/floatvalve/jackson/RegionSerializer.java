package io.floatvalve.jackson;

import com.fasterxml.jackson.annotation.JsonFormat;
import io.floatvalve.jackson.internal.rules.TimeRules;
import java.time.ZonedDateTime;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.ext.javatime.ser.ZonedDateTimeSerializer;
import tools.jackson.databind.ext.javatime.ser.key.ZonedDateTimeKeySerializer;
import tools.jackson.databind.jsontype.TypeSerializer;
import tools.jackson.databind.ser.std.StdSerializer;

/** Throws for a time that would lose its region, unless the application has chosen its format. */
final class RegionSerializer extends StdSerializer<ZonedDateTime> {
  private static final ZonedDateTimeSerializer STANDARD = ZonedDateTimeSerializer.INSTANCE;

  private RegionSerializer() {
    super(ZonedDateTime.class);
  }

  static ValueSerializer<?> wrapIfNeeded(ValueSerializer<?> found, SerializationConfig config) {
    return found != STANDARD || hasChosen(config) ? found : new RegionSerializer();
  }

  static ValueSerializer<?> wrapKeysIfNeeded(ValueSerializer<?> found, SerializationConfig config) {
    if (found != ZonedDateTimeKeySerializer.INSTANCE || hasChosen(config)) {
      return found;
    }
    return new ValueSerializer<ZonedDateTime>() {
      @Override
      public void serialize(ZonedDateTime key, JsonGenerator json, SerializationContext context) {
        TimeRules.requireFixedOffsetInKey(key);
        ZonedDateTimeKeySerializer.INSTANCE.serialize(key, json, context);
      }
    };
  }

  private static boolean hasChosen(SerializationConfig config) {
    return config.hasExplicitTimeZone()
        || config.isEnabled(DateTimeFeature.WRITE_DATES_WITH_ZONE_ID)
        || config.isEnabled(DateTimeFeature.WRITE_DATES_AS_TIMESTAMPS);
  }

  @Override
  public ValueSerializer<?> createContextual(
      SerializationContext context, @Nullable BeanProperty property) {
    JsonFormat.Value format = findFormatOverrides(context, property, handledType());
    return JsonFormat.Value.empty().equals(format)
        ? this
        : STANDARD.createContextual(context, property);
  }

  @Override
  public void serialize(ZonedDateTime time, JsonGenerator json, SerializationContext context) {
    TimeRules.requireFixedOffset(time);
    STANDARD.serialize(time, json, context);
  }

  @Override
  public void serializeWithType(
      ZonedDateTime time, JsonGenerator json, SerializationContext context, TypeSerializer types) {
    TimeRules.requireFixedOffset(time);
    STANDARD.serializeWithType(time, json, context, types);
  }
}
