package io.floatvalve.test;

import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.ThreadsContract;

class MemoryThreadsContractTest extends ThreadsContract {
  @Override
  protected BrokerUnderTest broker() {
    return new MemoryUnderTest();
  }
}
