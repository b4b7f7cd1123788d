package io.floatvalve.pulsar.internal.permits;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class ResizableReceiveQueueTest {
  @Test
  void missingInternalMethodsOfPulsarsClient_areDetected() {
    assertThat(ResizableReceiveQueue.findMethods(new ClassLoader(null) {})).isNull();
    assertThat(ResizableReceiveQueue.isSupported()).isTrue();
  }
}
