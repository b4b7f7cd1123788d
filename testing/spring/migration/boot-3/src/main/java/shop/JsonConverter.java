package shop;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import org.springframework.amqp.support.converter.Jackson2JsonMessageConverter;
import org.springframework.amqp.support.converter.JacksonUtils;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.context.annotation.Bean;

/** Lets spring-rabbit use the mapper of Spring Boot 3. */
class JsonConverter {
  @Bean
  MessageConverter converter(ObjectMapper mapper) {
    return new Jackson2JsonMessageConverter(mapper, "shop");
  }

  static MessageConverter withOwnMapper() {
    return new Jackson2JsonMessageConverter();
  }

  static MessageConverter withDottedNames() {
    return new Jackson2JsonMessageConverter(
        new ObjectMapper().setPropertyNamingStrategy(PropertyNamingStrategies.LOWER_DOT_CASE),
        "shop");
  }

  static MessageConverter thatTrusts(String packageName) {
    return new Jackson2JsonMessageConverter(packageName);
  }

  static MessageConverter withSnakeCase() {
    return new Jackson2JsonMessageConverter(
        new ObjectMapper().setPropertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE));
  }

  /** Returns what the guide names as the mapper of {@link #withOwnMapper}. */
  static Object ownMapper() {
    return JacksonUtils.enhancedObjectMapper();
  }
}
