package io.floatvalve.rabbitmq;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import io.floatvalve.testkit.contract.ConsumerContract;
import org.junit.jupiter.api.Tag;

@NeedsRabbit
@Tag("slow")
class RabbitConsumerContractTest extends ConsumerContract {
  @Override
  protected BrokerUnderTest broker() {
    return new RabbitUnderTest(RabbitNode.shared(), "classic");
  }
}
