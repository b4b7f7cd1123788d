package io.floatvalve.test;

import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;

/** Shows that RabbitMQ does what the contract expects of the broker in memory. */
@NeedsRabbit
final class BrokerRabbitContractTest extends RabbitContract {
  BrokerRabbitContractTest(RabbitNode node) {
    super(RabbitMessaging.create(node.uri()));
  }
}
