package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.databind.ser.ContextualSerializer;
import com.fasterxml.jackson.databind.ser.std.StdSerializer;
import com.fasterxml.jackson.datatype.jsr310.ser.ZonedDateTimeSerializer;
import com.fasterxml.jackson.datatype.jsr310.ser.key.ZonedDateTimeKeySerializer;
import io.floatvalve.jackson.internal.rules.TimeRules;
import java.io.IOException;
import java.time.ZonedDateTime;
import org.jspecify.annotations.Nullable;

/** Throws for a time that would lose its region, unless the application has chosen its format. */
@SuppressWarnings("serial") // the mapper is never serialised
final class RegionSerializer extends StdSerializer<ZonedDateTime> implements ContextualSerializer {
  private static final ZonedDateTimeSerializer STANDARD = ZonedDateTimeSerializer.INSTANCE;

  private RegionSerializer() {
    super(ZonedDateTime.class);
  }

  static JsonSerializer<?> wrapIfNeeded(JsonSerializer<?> found, SerializationConfig config) {
    return found != STANDARD || hasChosen(config) ? found : new RegionSerializer();
  }

  static JsonSerializer<?> wrapKeysIfNeeded(JsonSerializer<?> found, SerializationConfig config) {
    if (found != ZonedDateTimeKeySerializer.INSTANCE || hasChosen(config)) {
      return found;
    }
    return new JsonSerializer<ZonedDateTime>() {
      @Override
      public void serialize(ZonedDateTime key, JsonGenerator json, SerializerProvider context)
          throws IOException {
        TimeRules.requireFixedOffsetInKey(key);
        ZonedDateTimeKeySerializer.INSTANCE.serialize(key, json, context);
      }
    };
  }

  private static boolean hasChosen(SerializationConfig config) {
    return config.hasExplicitTimeZone()
        || config.isEnabled(SerializationFeature.WRITE_DATES_WITH_ZONE_ID)
        || config.isEnabled(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS);
  }

  @Override
  public JsonSerializer<?> createContextual(
      SerializerProvider context, @Nullable BeanProperty property) throws JsonMappingException {
    JsonFormat.Value format = findFormatOverrides(context, property, handledType());
    return JsonFormat.Value.empty().equals(format)
        ? this
        : STANDARD.createContextual(context, property);
  }

  @Override
  public void serialize(ZonedDateTime time, JsonGenerator json, SerializerProvider context)
      throws IOException {
    TimeRules.requireFixedOffset(time);
    STANDARD.serialize(time, json, context);
  }

  @Override
  public void serializeWithType(
      ZonedDateTime time, JsonGenerator json, SerializerProvider context, TypeSerializer types)
      throws IOException {
    TimeRules.requireFixedOffset(time);
    STANDARD.serializeWithType(time, json, context, types);
  }
}
