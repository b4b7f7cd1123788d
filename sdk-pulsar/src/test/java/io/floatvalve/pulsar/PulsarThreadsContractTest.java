package io.floatvalve.pulsar;

import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.ThreadsContract;

@NeedsPulsar(ownProcess = true)
class PulsarThreadsContractTest extends ThreadsContract {
  @Override
  protected BrokerUnderTest broker() {
    return PulsarUnderTest.forConsumers(PulsarNode.shared());
  }
}
