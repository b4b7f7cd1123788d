package io.floatvalve.jackson;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/**
 * The mappers of a codec. They are copies with Floatvalve's rules, so the original stays as it is.
 */
record Mappers(JsonMapper writing, JsonMapper reading) {
  /** A new copy would have to inspect all classes again. */
  private static final Map<JsonMapper, Mappers> COPIES =
      Collections.synchronizedMap(new WeakHashMap<>());

  static Mappers of(JsonMapper application) {
    return COPIES.computeIfAbsent(
        application,
        original -> {
          JsonMapper copy = withRules(original);
          return new Mappers(copy, copy);
        });
  }

  private static JsonMapper withRules(JsonMapper original) {
    JsonMapper.Builder copy = original.rebuild();
    copy.enable(MapperFeature.ALLOW_FINAL_FIELDS_AS_MUTATORS);
    if (!original.deserializationConfig().hasExplicitTimeZone()) {
      copy.disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE);
    }
    // The modifiers of the first module run last, so the others still see Jackson's own classes.
    List<JacksonModule> modules = new ArrayList<>();
    modules.add(
        IntegerDeserializer.addOptionals(new SimpleModule("floatvalve"))
            .setDeserializerModifier(new ReadingRules())
            .setSerializerModifier(new WritingRules()));
    return copy.withModules(modules::add).removeAllModules().addModules(modules).build();
  }

  /** Holds the mappers of codecs to which the application has passed none. */
  static final class Own {
    /** They write without Kotlin's module, which would rename fields that other services read. */
    static final Mappers MAPPERS =
        new Mappers(
            withRules(KotlinNames.WRITING),
            withRules(JsonMapper.builder().addModules(KotlinModules.find()).build()));

    private Own() {}
  }
}
