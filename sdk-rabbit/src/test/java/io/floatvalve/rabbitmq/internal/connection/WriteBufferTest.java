package io.floatvalve.rabbitmq.internal.connection;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WriteBufferTest {
  /** Records the size of each write. */
  private static final class Sink extends OutputStream {
    final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    final List<Integer> writes = new ArrayList<>();

    @Override
    public void write(int b) {
      throw new UnsupportedOperationException();
    }

    @Override
    public void write(byte[] b, int offset, int length) {
      bytes.write(b, offset, length);
      writes.add(length);
    }
  }

  private final Sink sink = new Sink();
  private final WriteBuffer out = new WriteBuffer(sink);

  private void writeFrame(int length) throws IOException {
    out.write(new byte[length], 0, length);
    out.flush();
  }

  private static void startAndJoin(Thread thread) throws InterruptedException {
    thread.start();
    thread.join();
  }

  @Test
  void severalMessages_areWrittenTogether() throws IOException {
    for (int i = 0; i < 10; i++) {
      out.ignoreFlushes();
      writeFrame(100);
      out.allowFlushes();
    }
    assertThat(sink.writes).isEmpty();

    out.flushAll();

    assertThat(sink.writes).containsExactly(1_000);
  }

  @Test
  void flush_writesImmediately_unlessFlushesAreIgnored() throws IOException {
    writeFrame(10);
    out.ignoreFlushes();
    out.allowFlushes();
    writeFrame(20);

    assertThat(sink.writes).containsExactly(10, 20);
  }

  @Test
  void flushOfAnotherThread_writesEverythingInOrder() throws Exception {
    out.ignoreFlushes();
    writeFrame(100);

    startAndJoin(
        new Thread(
            () -> {
              try {
                writeFrame(8);
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              }
            }));

    assertThat(sink.writes).containsExactly(108);
  }

  @Test
  void fullBuffer_isWrittenWithoutAFlush() throws IOException {
    out.ignoreFlushes();
    writeFrame(60_000);
    writeFrame(6_000);

    assertThat(sink.writes).containsExactly(60_000);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void bytes_areWrittenInOrder(long seed) throws IOException {
    Random random = new Random(seed);
    ByteArrayOutputStream expected = new ByteArrayOutputStream();
    for (int i = 0; i < 300; i++) {
      byte[] bytes = new byte[random.nextInt(random.nextInt(10) == 0 ? 200_000 : 5_000)];
      random.nextBytes(bytes);
      expected.write(bytes);
      switch (random.nextInt(3)) {
        case 0 -> out.ignoreFlushes();
        case 1 -> out.allowFlushes();
        default -> out.flush();
      }
      out.write(bytes, 0, bytes.length);
    }
    out.write(77);
    expected.write(77);
    out.flushAll();

    assertThat(sink.bytes.toByteArray()).isEqualTo(expected.toByteArray());
  }

  @Test
  void acceptsWrites_isFalseWhileAWriteIsBlocked() throws Exception {
    CountDownLatch blocked = new CountDownLatch(1);
    CountDownLatch released = new CountDownLatch(1);
    WriteBuffer tested =
        new WriteBuffer(
            new OutputStream() {
              @Override
              public void write(int b) {}

              @Override
              public void write(byte[] b, int offset, int length) throws IOException {
                blocked.countDown();
                try {
                  released.await();
                } catch (InterruptedException e) {
                  throw new IOException(e);
                }
              }
            });
    assertThat(tested.acceptsWrites(0)).isTrue();

    Thread writer =
        new Thread(
            () -> {
              try {
                tested.write(1);
                tested.flush();
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              }
            });
    writer.start();
    blocked.await();

    assertThat(tested.acceptsWrites(Duration.ofMillis(20).toNanos())).isFalse();
    released.countDown();
    writer.join();
    assertThat(tested.acceptsWrites(0)).isTrue();
  }
}
