package io.floatvalve;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MessageTest {

  @Test
  void headers_areCopiedDeeply() {
    List<Object> list = new ArrayList<>(List.of("a"));
    Map<String, Object> map = new HashMap<>(Map.of("list", list));
    byte[] bytes = {1};
    Message message = Message.builder(new byte[0]).header("m", map).header("b", bytes).build();

    list.add(new Object());
    map.clear();
    bytes[0] = 2;

    assertThat(message.headers().get("m")).isEqualTo(Map.of("list", List.of("a")));
    assertThat(message.headers().get("b")).isEqualTo(new byte[] {1});
    assertThatThrownBy(() -> message.headers().put("x", "y"))
        .isInstanceOf(UnsupportedOperationException.class);
  }

  @Test
  void headersNestedTooDeeply_areRefused() {
    Object deep = "x";
    for (int i = 0; i < 31; i++) {
      deep = List.of(deep);
    }
    Object maximumDepth = deep;
    Message.builder(new byte[0]).header("h", maximumDepth);
    for (int i = 0; i < 5_000; i++) {
      deep = List.of(deep);
    }
    Object tooDeep = deep;

    assertThatThrownBy(() -> Message.builder(new byte[0]).header("h", tooDeep))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("header 'h' must have at most 32 nested levels");
  }

  @Test
  void exceptionForAValueOutOfRange_containsValueAndRange() {
    Message.Builder builder = Message.builder(new byte[0]);

    assertThatThrownBy(() -> builder.priority(256))
        .hasMessage("priority must be from 0 to 255, was 256");
    assertThatThrownBy(() -> builder.expiration(Duration.ofDays(50)))
        .hasMessage("expiration must be from 0 to 49 days, was 50 days");
    assertThatThrownBy(() -> builder.header("", 1)).hasMessage("header name must not be empty");
  }

  @Test
  void headersThatABuilderGetsLater_doNotReachItsEarlierMessages() {
    Message.Builder builder = Message.builder(new byte[0]).header("a", 1);
    Message first = builder.build();
    Message second = builder.header("b", 2).build();
    Message copy = second.toBuilder().header("c", 3).build();

    assertThat(first.headers()).containsOnlyKeys("a");
    assertThat(second.headers()).containsOnlyKeys("a", "b");
    assertThat(copy.headers().keySet()).containsExactly("a", "b", "c");
  }

  @Test
  void toBuilder_copiesAllProperties() {
    Message message =
        Message.builder(new byte[] {1})
            .header("h", 1)
            .key("k")
            .contentType("t")
            .messageId("m")
            .correlationId("c")
            .replyTo("r")
            .priority(3)
            .expiration(Duration.ofSeconds(1))
            .deliverAfter(Duration.ofSeconds(2))
            .persistent(false)
            .mandatory(false)
            .routingKey("q")
            .build();

    assertThat(message.toBuilder().build()).usingRecursiveComparison().isEqualTo(message);
    assertThat(message.toBuilder().header("x", 2).build().headers()).hasSize(2);
    assertThat(message.headers()).hasSize(1);
  }

  @Test
  void toString_containsNoPayloadAndNoHeaders() {
    String secret = "s3cret";
    Message message =
        Message.builder(secret.getBytes(java.nio.charset.StandardCharsets.UTF_8))
            .header("password", secret)
            .build();

    assertThat(message.toString()).doesNotContain(secret).contains("6 bytes");
  }

  @ParameterizedTest
  @CsvSource({
    "PT-0.0015S, -1.5 ms",
    "PT-90S, -90 s",
    "PT-10M, -10 min",
    "P49DT1H, 1177 h",
    "P49DT0.001S, 4233600.001 s",
    "PT9223372036854775807S, 9223372036854775807 s"
  })
  void timeOutOfRange_isWrittenWithoutRounding(Duration time, String words) {
    assertThatThrownBy(() -> Message.builder(new byte[0]).expiration(time))
        .hasMessageEndingWith("was " + words);
  }
}
