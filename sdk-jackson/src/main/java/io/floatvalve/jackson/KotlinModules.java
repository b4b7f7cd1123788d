package io.floatvalve.jackson;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.List;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.AnnotatedMember;
import tools.jackson.databind.introspect.NopAnnotationIntrospector;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/**
 * Loads jackson-module-kotlin if the application has it. Its stricter checks are turned off, so
 * that its mere presence on the class path makes no message unreadable.
 */
final class KotlinModules {
  private static final String PACKAGE = "tools.jackson.module.kotlin.";

  private KotlinModules() {}

  static List<JacksonModule> find() {
    try {
      Class<?> type = Class.forName(PACKAGE + "KotlinModule$Builder");
      Class<?> feature = Class.forName(PACKAGE + "KotlinFeature");
      Object builder = type.getConstructor().newInstance();
      type.getMethod("disable", feature)
          .invoke(builder, feature.getField("StrictNullChecks").get(null));
      JacksonModule module = (JacksonModule) type.getMethod("build").invoke(builder);
      // These throw if the module cannot work.
      JsonMapper unused = JsonMapper.builder().addModule(module).build();
      Class.forName("kotlin.reflect.full.KClasses", false, type.getClassLoader());
      return List.of(module, new OptionalFields());
    } catch (ClassNotFoundException e) {
      return List.of();
    } catch (ReflectiveOperationException | LinkageError | RuntimeException e) {
      LoggerFactory.getLogger(JsonCodec.class)
          .warn(
              "JsonCodec cannot use jackson-module-kotlin, and continues without it. The module"
                  + " needs the same version as jackson-databind",
              e);
      return List.of();
    }
  }

  /** Kotlin's module would throw for a missing primitive, which is otherwise 0 or false. */
  private static final class OptionalFields extends SimpleModule {
    private static final long serialVersionUID = 1;

    @Override
    public void setupModule(SetupContext context) {
      context.insertAnnotationIntrospector(
          new NopAnnotationIntrospector() {
            private static final long serialVersionUID = 1;

            @Override
            public Boolean hasRequiredMarker(MapperConfig<?> config, AnnotatedMember member) {
              JsonProperty property = member.getAnnotation(JsonProperty.class);
              return property != null
                  && (property.required() || property.isRequired().asPrimitive());
            }
          });
    }
  }
}
