package io.floatvalve.test;

final class MemoryRabbitContractTest extends RabbitContract {
  MemoryRabbitContractTest() {
    super(InMemoryRabbitMessaging.create());
  }
}
