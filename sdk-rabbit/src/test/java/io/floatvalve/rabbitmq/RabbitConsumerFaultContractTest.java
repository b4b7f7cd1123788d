package io.floatvalve.rabbitmq;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.ConsumerFaultContract;
import org.junit.jupiter.api.Tag;

@NeedsRabbit(ownProcess = true)
@Tag("slow")
class RabbitConsumerFaultContractTest extends ConsumerFaultContract {
  @Override
  protected BrokerUnderTest broker() {
    return new RabbitUnderTest(RabbitNode.sharedProcess(), "classic");
  }

  @Override
  protected BrokerUnderTest disruptableBroker() {
    return new RabbitUnderTest(RabbitNode.disruptable(), "classic");
  }
}
