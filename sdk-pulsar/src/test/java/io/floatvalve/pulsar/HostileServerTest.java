package io.floatvalve.pulsar;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.floatvalve.internal.spi.Broker.ReceiveRequest;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.pulsar.internal.client.ClientSettings;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** If the server is not a broker, opening a consumer fails in time and without much memory. */
@Timeout(60)
final class HostileServerTest {
  private static final Duration OPENING = Duration.ofSeconds(2);
  private static final Duration TOLERANCE = Duration.ofSeconds(20);
  private static final long MAX_BYTES = 64L << 20;

  private interface Behaviour {
    void run(Socket connection) throws IOException;
  }

  /** Opens a consumer on a server with this behaviour. Returns the exception. */
  private static BrokerException failure(Behaviour behaviour) throws IOException {
    try (ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
      Thread peer =
          new Thread(
              () -> {
                while (!server.isClosed()) {
                  try (Socket connection = server.accept()) {
                    behaviour.run(connection);
                  } catch (IOException e) {
                    // Expected: Pulsar's client has closed the connection.
                  }
                }
              },
              "peer");
      peer.setDaemon(true);
      peer.start();
      PulsarBroker broker =
          new PulsarBroker(
              new ClientSettings(
                  "pulsar://127.0.0.1:" + server.getLocalPort(),
                  () -> "s3cret",
                  client ->
                      client.operationTimeout((int) OPENING.toMillis(), TimeUnit.MILLISECONDS)));
      long start = System.nanoTime();
      try {
        BrokerException e =
            catchThrowableOfType(
                BrokerException.class,
                () -> broker.openReceive(request(), new BrokerFixture.RecordingListener()));
        assertThat(e).isNotNull();
        assertThat(e).hasMessageContaining("127.0.0.1:" + server.getLocalPort());
        assertThat(e.toString()).doesNotContain("s3cret").hasSizeLessThan(1_000);
        assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(OPENING.plus(TOLERANCE));
        return e;
      } finally {
        broker.close(BrokerFixture.CLOSE_TIMEOUT);
      }
    }
  }

  private static ReceiveRequest request() {
    ReceiveRequest like =
        BrokerFixture.request("hostile", Ordering.NONE, BrokerFixture.subscription());
    return new ReceiveRequest(
        List.copyOf(like.addresses()),
        like.group(),
        like.ordering(),
        1,
        4,
        10,
        1L << 20,
        1L << 20,
        () -> 1L << 20,
        List.of(),
        null,
        like.generation(),
        like.nativeSettings(),
        OPENING);
  }

  @Test
  void silentServer_isReportedAsUnreachable() throws Exception {
    BrokerException e =
        failure(
            connection -> connection.getInputStream().transferTo(OutputStream.nullOutputStream()));

    assertThat(e.kind()).isEqualTo(Kind.UNREACHABLE);
  }

  @Test
  void serverThatSendsRandomBytes_isReportedAsUnreachable() throws Exception {
    BrokerException e =
        failure(
            connection -> {
              // Each connection gets the same bytes, because some others begin like TLS.
              Random random = new Random(1);
              byte[] bytes = new byte[8_192];
              while (true) {
                random.nextBytes(bytes);
                connection.getOutputStream().write(bytes);
              }
            });

    assertThat(e.kind()).isEqualTo(Kind.UNREACHABLE);
  }

  /**
   * The server announces a frame of two billion bytes. Pulsar's client must not reserve memory for
   * it.
   */
  @Test
  void hugeFrame_isNotBuffered() throws Exception {
    long before = directMemory();
    AtomicLong peak = new AtomicLong();
    BrokerException e =
        failure(
            connection -> {
              OutputStream out = connection.getOutputStream();
              out.write(ByteBuffer.allocate(4).putInt(Integer.MAX_VALUE).array());
              byte[] zeros = new byte[1 << 16];
              while (true) {
                out.write(zeros);
                peak.accumulateAndGet(directMemory() - before, Math::max);
              }
            });

    assertThat(e.kind()).isEqualTo(Kind.UNREACHABLE);
    assertThat(peak).hasValueLessThan(MAX_BYTES);
  }

  /** Returns the total size of all direct buffers. Pulsar's client reads into such buffers. */
  private static long directMemory() {
    return ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
        .mapToLong(BufferPoolMXBean::getMemoryUsed)
        .sum();
  }
}
