package io.floatvalve.rabbitmq;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.ConsumerFaultContract;

@NeedsRabbit(ownProcess = true)
class QuorumConsumerFaultContractTest extends ConsumerFaultContract {
  @Override
  protected BrokerUnderTest broker() {
    return new RabbitUnderTest(RabbitNode.sharedProcess(), "quorum");
  }

  @Override
  protected BrokerUnderTest disruptableBroker() {
    return new RabbitUnderTest(RabbitNode.disruptable(), "quorum");
  }
}
