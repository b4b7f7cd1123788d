package io.floatvalve.test;

import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.TopicConsumerContract;

class MemoryConsumerContractTest extends TopicConsumerContract {
  @Override
  protected BrokerUnderTest broker() {
    return new MemoryUnderTest();
  }
}
