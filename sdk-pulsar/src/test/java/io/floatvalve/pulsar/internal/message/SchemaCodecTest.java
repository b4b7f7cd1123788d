package io.floatvalve.pulsar.internal.message;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import java.nio.ByteBuffer;
import org.apache.pulsar.client.api.Schema;
import org.junit.jupiter.api.Test;

final class SchemaCodecTest {
  @Test
  void schemasOfBytes_shareNoArrayWithTheMessage() {
    var arrays = new SchemaCodec<>(Schema.BYTES);
    var buffers = new SchemaCodec<>(Schema.BYTEBUFFER);
    byte[] bytes = {1};

    assertThat(arrays.encode(bytes).payload()).isEqualTo(bytes).isNotSameAs(bytes);
    assertThat(arrays.decode(Message.of(bytes))).isEqualTo(bytes).isNotSameAs(bytes);
    assertThat(buffers.encode(ByteBuffer.wrap(bytes)).payload())
        .isEqualTo(bytes)
        .isNotSameAs(bytes);
    buffers.decode(Message.of(bytes)).put((byte) 2);
    assertThat(bytes).containsExactly(1);
  }
}
