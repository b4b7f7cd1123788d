package io.floatvalve.cli;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(180)
final class DeadLettersCommandTest {
  @Test
  @NeedsRabbit
  void deadLetters_areListedAndReplayed(RabbitNode node) {
    String origin = "orders-" + UUID.randomUUID();
    String dead = origin + ".dead";
    try (RabbitMessaging messaging = RabbitMessaging.create(node.uri())) {
      messaging.declare(origin);
      messaging.declare(dead);
      var publisher = messaging.publisher(dead, Codec.text()).open();
      for (String text : List.of("\033[2J\n%s", "order 1", "order 2", "order 3")) {
        publisher.publish(
            text,
            message ->
                message
                    .header("x-floatvalve-reason", "bad " + text)
                    .header("x-floatvalve-origin-queue", origin)
                    .header("text", text));
      }

      assertThat(run("list", node, dead).out().lines())
          .containsExactly(
              "      3  bad order # (from " + origin + ")",
              "      1  bad \\u001b[2J\\n%s (from " + origin + ")",
              "Found 4 dead letters.");
      assertThat(run("list", node, dead, "--messages", "--payload=2J").out())
          .contains("\t\\u001b[2J", "Found 1 ")
          .doesNotContain("\033");
      assertThat(run("replay", node, dead, "--dry-run", "--header=text=order 3").out())
          .contains("Selected 1 ");
      assertThat(run("replay", node, dead, "--reason=order", "--limit=2").out())
          .contains("Replayed 2 ");
      eventually()
          .untilAsserted(
              () ->
                  assertThat(List.of(origin, dead))
                      .map(messaging::readyMessages)
                      .containsExactly(2L, 2L));

      Run missing = run("list", node, dead + "x");
      assertThat(missing.code()).isEqualTo(1);
      assertThat(missing.err()).contains(dead + "x", "NOT_FOUND");
    }
  }

  private static Run run(String action, RabbitNode node, String... arguments) {
    return Run.of(
        Stream.concat(Stream.of("dead-letters", action, node.uri()), Stream.of(arguments))
            .toArray(String[]::new));
  }

  @ParameterizedTest
  @NeedsRabbit
  @ValueSource(
      strings = {
        "--limit=0",
        "--limit=x",
        "--reason=",
        "--header=a",
        "--subscription=s",
        "--id=",
        "--rate=0",
        "--since=14:05",
        "--until=2026-12-17T14:05",
        "--to=",
        "--ca-file=x",
        "--cert-file=x",
        "--key-file=x"
      })
  void wrongOption_isNamed(String option, RabbitNode node) {
    Run run = run("replay", node, "unused", option);

    assertThat(run.code()).isEqualTo(2);
    assertThat(run.err()).contains(option.substring(0, option.indexOf('=')));
  }
}
