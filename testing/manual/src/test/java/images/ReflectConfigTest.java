package images;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.core.io.ClassPathResource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The builder of a native image only warns if its metadata names something that was renamed. */
final class ReflectConfigTest {
  @ParameterizedTest
  @ValueSource(
      strings = {"floatvalve-api", "floatvalve-engine", "floatvalve-jackson", "floatvalve-test"})
  void metadataOfAJar_namesExistingClassesAndMembers(String module) throws Exception {
    String path = "META-INF/native-image/io.floatvalve/" + module + "/reflect-config.json";
    JsonNode entries =
        new JsonMapper().readTree(new ClassPathResource(path).getContentAsByteArray());

    assertThat(entries).isNotEmpty();
    for (JsonNode entry : entries) {
      Class<?> type = Class.forName(nameOf(entry), false, getClass().getClassLoader());
      for (JsonNode field : entry.path("fields")) {
        assertThat(type.getDeclaredFields()).extracting(Field::getName).contains(nameOf(field));
      }
      for (JsonNode method : entry.path("methods")) {
        assertThat(type.getDeclaredMethods()).extracting(Method::getName).contains(nameOf(method));
      }
    }
  }

  private static String nameOf(JsonNode entry) {
    return entry.get("name").asString();
  }
}
