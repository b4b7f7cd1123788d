package io.floatvalve.test;

import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.PublisherContract;

class MemoryPublisherContractTest extends PublisherContract {
  @Override
  protected BrokerUnderTest broker() {
    return new MemoryUnderTest();
  }
}
