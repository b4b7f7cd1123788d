package io.floatvalve.testkit;

import io.floatvalve.testkit.FaultProxy.Direction;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Records the commands of Pulsar's protocol that pass through a {@link FaultProxy}.
 *
 * <p>Add it to the proxy before a client connects: it can only decode a connection from its first
 * byte. It keeps all commands until {@link #clear}. Needs pulsar-client on the class path, and
 * connections without TLS. Thread-safe.
 */
public final class PulsarTap implements FaultProxy.Tap {
  private static final byte TLS_HANDSHAKE = 0x16;

  private final Queue<PulsarFrame> frames = new ConcurrentLinkedQueue<>();
  private final Map<Stream, PulsarFrameDecoder> streams = new ConcurrentHashMap<>();

  /**
   * Numbers of the connections with which Floatvalve checks whether the broker requires TLS. They
   * are not decoded.
   */
  private final Set<Integer> tlsProbes = ConcurrentHashMap.newKeySet();

  private record Stream(int connection, Direction direction) {}

  @Override
  public void onBytes(int connection, Direction direction, ByteBuffer bytes) {
    Stream stream = new Stream(connection, direction);
    if (!streams.containsKey(stream) && bytes.get(bytes.position()) == TLS_HANDSHAKE) {
      tlsProbes.add(connection);
    }
    if (tlsProbes.contains(connection)) {
      return;
    }
    streams
        .computeIfAbsent(stream, s -> new PulsarFrameDecoder(connection, direction))
        .read(bytes, System.nanoTime(), frames::add);
  }

  /**
   * Returns all recorded commands. Those of one connection and direction are in the order in which
   * they were sent.
   */
  public List<PulsarFrame> frames() {
    return List.copyOf(frames);
  }

  /** Returns the recorded commands of one type, in the order of {@link #frames()}. */
  public <F extends PulsarFrame> List<F> frames(Class<F> type) {
    return frames.stream().filter(type::isInstance).map(type::cast).toList();
  }

  /**
   * Returns how many permits the consumers of all connections have granted to the broker so far.
   */
  public long permitsGranted() {
    return frames(PulsarFrame.Flow.class).stream().mapToLong(PulsarFrame.Flow::permits).sum();
  }

  /** Returns how many messages the broker has sent so far, including each message of a batch. */
  public long messagesSent() {
    return frames(PulsarFrame.Message.class).stream()
        .mapToLong(PulsarFrame.Message::messages)
        .sum();
  }

  /** Removes all recorded commands. */
  public void clear() {
    frames.clear();
  }
}
