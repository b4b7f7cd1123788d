package shop;

import org.springframework.amqp.support.converter.JacksonJsonMessageConverter;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.context.annotation.Bean;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.json.JsonMapper;

/** Lets spring-rabbit use the mapper of Spring Boot 4. */
class JsonConverter {
  @Bean
  MessageConverter converter(JsonMapper mapper) {
    return new JacksonJsonMessageConverter(mapper, "shop");
  }

  static MessageConverter withOwnMapper() {
    return new JacksonJsonMessageConverter();
  }

  static MessageConverter withDottedNames() {
    return new JacksonJsonMessageConverter(
        JsonMapper.builder()
            .propertyNamingStrategy(PropertyNamingStrategies.LOWER_DOT_CASE)
            .build(),
        "shop");
  }

  static MessageConverter thatTrusts(String packageName) {
    return new JacksonJsonMessageConverter(packageName);
  }

  static MessageConverter withSnakeCase() {
    return new JacksonJsonMessageConverter(
        JsonMapper.builder().propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE).build());
  }

  /** Returns what the guide names as the mapper of {@link #withOwnMapper}. */
  static Object ownMapper() {
    return JsonMapper.builder().findAndAddModules().build();
  }
}
