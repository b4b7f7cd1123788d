package io.floatvalve.rabbitmq;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.PublisherFaultContract;

@NeedsRabbit(ownProcess = true)
class RabbitPublisherFaultContractTest extends PublisherFaultContract {
  @Override
  protected BrokerUnderTest broker() {
    return new RabbitUnderTest(RabbitNode.sharedProcess());
  }

  @Override
  protected BrokerUnderTest disruptableBroker() {
    return new RabbitUnderTest(RabbitNode.disruptable());
  }
}
