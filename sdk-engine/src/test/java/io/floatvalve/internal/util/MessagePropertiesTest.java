package io.floatvalve.internal.util;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import java.lang.reflect.Method;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Fails if {@link Message} has a new property that {@link MessageProperties} does not handle. */
final class MessagePropertiesTest {
  private static final Set<String> PLAIN =
      Set.of("contentType", "priority", "persistent", "mandatory", "routingKey");

  static Stream<Method> properties() {
    return Arrays.stream(Message.Builder.class.getMethods())
        .filter(method -> method.getReturnType() == Message.Builder.class);
  }

  static Stream<Method> textProperties() {
    return properties()
        .filter(method -> Set.of(String.class, Map.class).contains(method.getParameterTypes()[0]));
  }

  private static Message messageWith(Method property, String text) throws Exception {
    Message.Builder builder = Message.builder(new byte[0]);
    Object[] arguments =
        Arrays.stream(property.getParameterTypes()).map(type -> value(type, text)).toArray();
    return ((Message.Builder) property.invoke(builder, arguments)).build();
  }

  private static Object value(Class<?> type, String text) {
    Map<Class<?>, Object> values =
        Map.of(
            String.class,
            text,
            Object.class,
            text,
            Map.class,
            Map.of(text, text),
            int.class,
            1,
            boolean.class,
            false,
            Duration.class,
            Duration.ofSeconds(1),
            Instant.class,
            Instant.EPOCH);
    assertThat(values).as("types with a test value; add one for the new type").containsKey(type);
    return values.get(type);
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("properties")
  void isPlain_isFalse_forMessagesWithRareProperties(Method property) throws Exception {
    assertThat(MessageProperties.isPlain(messageWith(property, "x")))
        .isEqualTo(PLAIN.contains(property.getName()));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("textProperties")
  void textThatIsNotUnicode_isRefusedInEachProperty(Method property) throws Exception {
    assertThat(Unicode.refusal(messageWith(property, "\ud800"))).isNotNull();
    assertThat(Unicode.refusal(messageWith(property, "x"))).isNull();
  }
}
