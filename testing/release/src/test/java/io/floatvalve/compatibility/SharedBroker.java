package io.floatvalve.compatibility;

import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;

/** Chooses the broker of the tests that has a kind of storage. */
final class SharedBroker {
  private SharedBroker() {}

  static String uri(Storage storage) {
    return storage == Storage.TOPIC ? PulsarNode.shared().serviceUrl() : RabbitNode.shared().uri();
  }

  static PlainClient connectPlainClient(Storage storage) throws Exception {
    return storage == Storage.TOPIC
        ? new PlainPulsar(PulsarNode.shared())
        : new PlainRabbit(RabbitNode.shared());
  }
}
