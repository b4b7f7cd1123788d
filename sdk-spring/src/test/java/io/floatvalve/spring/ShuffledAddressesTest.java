package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

@NeedsRabbit
final class ShuffledAddressesTest {
  /** By chance, all would choose the same of two nodes once in 500 million runs. */
  private static final int INSTANCES = 30;

  @ParameterizedTest
  @CsvSource({
    "floatvalve.uri=amqp://NODES, false",
    "floatvalve.uri=amqp://NODES floatvalve.shuffle-addresses=true, true",
    "spring.rabbitmq.addresses=NODES spring.rabbitmq.address-shuffle-mode=RANDOM, true"
  })
  void instances_spreadOverTheNodes_onlyIfAsked(
      String properties, boolean spread, RabbitNode broker) throws Exception {
    try (FaultProxy first = FaultProxy.to(broker.host(), broker.port());
        FaultProxy second = FaultProxy.to(broker.host(), broker.port())) {
      String nodes = "127.0.0.1:%d,127.0.0.1:%d".formatted(first.port(), second.port());
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
          .withPropertyValues(properties.replace("NODES", nodes).split(" "))
          .run(
              context -> {
                for (int i = 0; i < INSTANCES; i++) {
                  try (var instance = context.getBean(RabbitMessaging.Builder.class).build()) {
                    instance.declareExchange("amq.direct", "direct");
                  }
                }
              });

      assertThat(first.accepted()).isPositive();
      assertThat(second.accepted() > 0).as("the second node is used").isEqualTo(spread);
    }
  }
}
