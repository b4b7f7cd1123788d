package io.floatvalve.test;

import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.PublisherContract;

class MemoryRabbitPublisherContractTest extends PublisherContract {
  @Override
  protected BrokerUnderTest broker() {
    return MemoryUnderTest.withExchanges();
  }
}
