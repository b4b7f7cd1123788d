package io.floatvalve.pulsar;

import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.ConsumerFaultContract;

@NeedsPulsar(ownProcess = true)
class PulsarConsumerFaultContractTest extends ConsumerFaultContract {
  @Override
  protected BrokerUnderTest broker() {
    return PulsarUnderTest.forConsumers(PulsarNode.sharedProcess());
  }

  @Override
  protected BrokerUnderTest disruptableBroker() {
    return PulsarUnderTest.forConsumers(PulsarNode.disruptable());
  }
}
