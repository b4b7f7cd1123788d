package io.floatvalve.json;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.SerializationFeature;
import tools.jackson.databind.json.JsonMapper;

/** The plain mappers, with the settings and modules of Spring Boot 3 and 4. */
final class Peers {
  static final ObjectMapper JACKSON_2 =
      new ObjectMapper()
          .findAndRegisterModules()
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
          .disable(SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS);
  static final JsonMapper JACKSON_3 = JsonMapper.builder().findAndAddModules().build();

  static final Side PLAIN_2 = of("Jackson 2", JACKSON_2);
  static final Side PLAIN_3 =
      new Side("Jackson 3", JACKSON_3::writeValueAsBytes, JACKSON_3::readValue);

  /** Stands for a publisher in a language such as Python. */
  static final Side SNAKE_CASE =
      of(
          "Jackson 2 with snake case",
          JACKSON_2.copy().setPropertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE));

  private Peers() {}

  private static Side of(String name, ObjectMapper mapper) {
    return new Side(name, mapper::writeValueAsBytes, mapper::readValue);
  }
}
