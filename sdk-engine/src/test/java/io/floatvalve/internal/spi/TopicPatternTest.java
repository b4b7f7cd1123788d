package io.floatvalve.internal.spi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.regex.Pattern;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class TopicPatternTest {
  @ParameterizedTest
  @CsvSource({
    "orders-.*, public/default, orders-1",
    "(?i)^ORDERS-[^/]+$, public/default, orders-1",
    "shop/eu/(orders|refunds)-\\d, shop/eu, shop/eu/orders-1",
    "^persistent://my\\.shop/eu/.*, my.shop/eu, persistent://my.shop/eu/orders-1",
    "\\Qshop/eu/\\E.*, shop/eu, shop/eu/orders-1"
  })
  void names_haveTheFormOfThePattern(String text, String namespace, String name) {
    var pattern = new TopicPattern(Pattern.compile(text));

    assertThat(pattern.namespace()).isEqualTo(namespace);
    assertThat(pattern.nameOf("persistent://" + namespace + "/orders-1")).isEqualTo(name);
    assertThat(pattern.matches(name)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "shop/.*",
        "shop/eu/",
        "shop/.*/orders",
        "shop/(eu|us)/orders",
        "a/b/c|d/e/f",
        "persistent://.*",
        "non-persistent://shop/eu/.*"
      })
  void patternWithoutOneNamespace_throws(String text) {
    assertThatThrownBy(() -> new TopicPattern(Pattern.compile(text)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContainingAll(text, "one namespace");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"a-s-RETRY", "a-s-DLQ", "__change_events", "a-s__transaction_pending_ack"})
  void reservedNames_neverMatch(String name) {
    assertThat(new TopicPattern(Pattern.compile("shop/eu/.*")).matches("shop/eu/" + name))
        .isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    ".*-DLQ, true",
    "(?i).*-dlq, true",
    "orders-(eu|DLQ), true",
    "orders.*|audit-DLQ, false",
    ".*(?<!audit-DLQ), false",
    ".*Q, false"
  })
  void deadLetterTopic_matchesOnlyByItsEnding(String pattern, boolean matches) {
    assertThat(new TopicPattern(Pattern.compile(pattern)).matches("orders-DLQ")).isEqualTo(matches);
  }
}
