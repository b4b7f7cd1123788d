package io.floatvalve.pulsar;

import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.TopicConsumerContract;

@NeedsPulsar(ownProcess = true)
class PulsarConsumerContractTest extends TopicConsumerContract {
  @Override
  protected BrokerUnderTest broker() {
    return PulsarUnderTest.forConsumers(PulsarNode.shared());
  }
}
