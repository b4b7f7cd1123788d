package io.floatvalve.test;

import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.ConsumerContract;

class MemoryConsumerContractTest extends ConsumerContract {
  @Override
  protected BrokerUnderTest broker() {
    return new MemoryUnderTest();
  }
}
