package io.floatvalve.pulsar;

import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.PublisherFaultContract;

@NeedsPulsar(ownProcess = true)
class PulsarPublisherFaultContractTest extends PublisherFaultContract {
  @Override
  protected BrokerUnderTest broker() {
    return PulsarUnderTest.forPublishers(PulsarNode.sharedProcess());
  }

  @Override
  protected BrokerUnderTest disruptableBroker() {
    return PulsarUnderTest.forPublishers(PulsarNode.disruptable());
  }
}
