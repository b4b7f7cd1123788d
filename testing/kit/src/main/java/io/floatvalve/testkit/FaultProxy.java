package io.floatvalve.testkit;

import io.floatvalve.testkit.ProxiedConnection.DirectionSettings;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A TCP proxy on 127.0.0.1 that simulates a bad network between a client and a broker. It can
 * delay, throttle, stall, cut and refuse connections at any time. Listeners, called taps, receive a
 * copy of the data.
 *
 * <p>A setting applies to one direction of all open and future connections. By default, the proxy
 * passes on data, the end of a stream (FIN) and a reset (RST) unchanged. Thread-safe. No method
 * waits for the network.
 */
public final class FaultProxy implements AutoCloseable {
  /** The direction in which bytes travel. */
  public enum Direction {
    /** From the client to the broker. */
    TO_BROKER,
    /** From the broker to the client. */
    FROM_BROKER
  }

  /** How a connection is cut. */
  public enum Cut {
    /** The proxy resets both connections, so that reads and writes at both ends fail. */
    RESET,
    /** The proxy closes both connections normally, so that both ends read the end of the stream. */
    END
  }

  /**
   * Receives the data that pass through the proxy, before the proxy writes them. It is called by
   * one thread at a time for each connection and direction. A tap that throws an exception is
   * removed, and {@link FaultProxy#close} throws this exception.
   */
  public interface Tap {
    /**
     * Called with the next bytes of a connection in one direction.
     *
     * @param connection the number of the connection, from 1 in the order they were accepted
     * @param bytes valid until this method returns. The proxy forwards changes to them
     */
    void onBytes(int connection, Direction direction, ByteBuffer bytes);
  }

  static final int SOCKET_BUFFER_BYTES = 64 * 1024;

  private static final int CONNECT_MILLIS = 5_000;

  private final InetSocketAddress target;
  private final InetSocketAddress address;
  private final Runnable onClose;
  private final Map<Direction, DirectionSettings> settings = new EnumMap<>(Direction.class);
  private final Set<ProxiedConnection> connections = ConcurrentHashMap.newKeySet();
  // Connections that the proxy has closed, but the client or the broker has not closed yet.
  private final Set<ProxiedConnection> ending = ConcurrentHashMap.newKeySet();
  private final List<Tap> taps = new CopyOnWriteArrayList<>();
  private final AtomicInteger accepted = new AtomicInteger();
  private final Object lock = new Object();
  // Guarded by lock. Null while connections are refused.
  private @Nullable ServerSocket server;
  private CountDownLatch accepting = new CountDownLatch(0); // guarded by lock
  private volatile boolean closed;
  private volatile @Nullable RuntimeException tapFailure;

  private FaultProxy(InetSocketAddress target, ServerSocket socket, Runnable onClose) {
    this.onClose = onClose;
    this.target = target;
    for (Direction direction : Direction.values()) {
      settings.put(direction, new DirectionSettings());
    }
    address = new InetSocketAddress(socket.getInetAddress(), socket.getLocalPort());
    listenOn(socket);
  }

  /**
   * Opens a proxy for a broker. For each client, the proxy connects to the broker. If that fails,
   * it resets the connection of the client.
   *
   * @throws IOException if no port is free
   */
  public static FaultProxy to(String host, int port) throws IOException {
    return new FaultProxy(new InetSocketAddress(host, port), FreePorts.listen(), () -> {});
  }

  /** Opens a proxy on the port {@code proxyPort}. It forwards to a broker on 127.0.0.1. */
  static FaultProxy onPort(int brokerPort, int proxyPort, Runnable onClose) throws IOException {
    return new FaultProxy(
        new InetSocketAddress(InetAddress.getLoopbackAddress(), brokerPort),
        FreePorts.listen(proxyPort),
        onClose);
  }

  /**
   * Opens a proxy for the same broker, with the same port on another loopback address, such as
   * 127.0.0.2. Together, they look like two nodes of a cluster.
   */
  public FaultProxy openTwinAt(String host) throws IOException {
    return new FaultProxy(target, FreePorts.listen(new InetSocketAddress(host, port())), () -> {});
  }

  /** Returns the host to connect to, usually 127.0.0.1. */
  public String host() {
    return address.getAddress().getHostAddress();
  }

  /** Returns the port to connect to. */
  public int port() {
    return address.getPort();
  }

  /** Returns how many connections are open through the proxy now. */
  public int connections() {
    return connections.size();
  }

  /** Returns how many connections the proxy has accepted so far. */
  public int accepted() {
    return accepted.get();
  }

  /** Gives {@code tap} a copy of all data that pass through the proxy from now on. */
  public FaultProxy tap(Tap tap) {
    taps.add(tap);
    return this;
  }

  /**
   * Delays all data in one direction. This does not lower the throughput as long as at most 32 MiB
   * are delayed. A new delay also applies to bytes that are already waiting.
   *
   * @param delay zero for no delay
   */
  public FaultProxy delay(Direction direction, Duration delay) {
    if (delay.isNegative()) {
      throw new IllegalArgumentException("the delay must not be negative, was " + delay);
    }
    settingsOf(direction).delayNanos = delay.toNanos();
    wakeThreads();
    return this;
  }

  /** Limits the throughput of each connection. */
  public FaultProxy rate(Direction direction, long bytesPerSecond) {
    if (bytesPerSecond < 1) {
      throw new IllegalArgumentException(
          "the rate must be at least 1 byte/s, was " + bytesPerSecond);
    }
    settingsOf(direction).bytesPerSecond = bytesPerSecond;
    wakeThreads();
    return this;
  }

  /** Removes the limit of {@link #rate}. */
  public FaultProxy unlimited(Direction direction) {
    return rate(direction, Long.MAX_VALUE);
  }

  /**
   * Stops passing on data, but leaves the connections open, like a network that loses all packets.
   * The proxy also stops reading. So the sender's writes block when all buffers are full: about 200
   * KiB in the proxy, and the sender's socket buffers. A write that has already begun can still
   * complete.
   */
  public FaultProxy stall(Direction direction) {
    settingsOf(direction).stalled = true;
    wakeThreads();
    return this;
  }

  /** Stalls both directions. */
  public FaultProxy stall() {
    return stall(Direction.TO_BROKER).stall(Direction.FROM_BROKER);
  }

  /** Ends {@link #stall(Direction)}. Passes on everything that was sent in the meantime. */
  public FaultProxy unstall(Direction direction) {
    settingsOf(direction).stalled = false;
    wakeThreads();
    return this;
  }

  /** Ends {@link #stall} in both directions. */
  public FaultProxy unstall() {
    return unstall(Direction.TO_BROKER).unstall(Direction.FROM_BROKER);
  }

  /**
   * Cuts all connections, also stalled ones. Bytes that the proxy has not passed on yet are lost.
   * Clients can connect again.
   *
   * @return how many connections were open
   */
  public int cut(Cut how) {
    int count = 0;
    for (ProxiedConnection connection : List.copyOf(connections)) {
      if (connections.remove(connection)) {
        if (how == Cut.END) {
          ending.add(connection);
        }
        connection.cut(how);
        count++;
      }
    }
    return count;
  }

  /** Resets only the connection with this {@linkplain Tap number}, if it is still open. */
  public void reset(int number) {
    for (ProxiedConnection connection : List.copyOf(connections)) {
      if (connection.number == number && connections.remove(connection)) {
        connection.cut(Cut.RESET);
      }
    }
  }

  /**
   * Resets all connections to clients, but keeps the connections to the broker open. So the broker
   * does not notice that its clients have disconnected. Clients can connect again.
   *
   * @return how many connections were open
   */
  public int cutClientsOnly() {
    int count = 0;
    for (ProxiedConnection connection : List.copyOf(connections)) {
      if (connections.remove(connection)) {
        ending.add(connection);
        connection.resetClient();
        count++;
      }
    }
    return count;
  }

  /** Refuses new connections until {@link #accept} is called. Open connections stay open. */
  public FaultProxy refuse() {
    synchronized (lock) {
      ServerSocket socket = server;
      if (socket != null) {
        server = null;
        closeQuietly(socket);
        awaitFreePort();
      }
    }
    return this;
  }

  /** The port stays in use until the thread that accepts connections has ended. */
  private void awaitFreePort() {
    try {
      boolean unused = accepting.await(10, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Accepts connections again after {@link #refuse}, on the same port.
   *
   * @throws IOException if another process uses the port
   */
  public FaultProxy accept() throws IOException {
    synchronized (lock) {
      if (server == null && !closed) {
        listenOn(FreePorts.listen(address));
      }
    }
    return this;
  }

  /**
   * Closes the port and resets every connection. Closing again does nothing.
   *
   * @throws RuntimeException the first exception that a {@link Tap} has thrown
   */
  @Override
  public void close() {
    boolean wasOpen = !closed;
    closed = true;
    refuse();
    cut(Cut.RESET);
    ending.forEach(connection -> connection.cut(Cut.RESET));
    ending.clear();
    if (wasOpen) {
      onClose.run();
    }
    RuntimeException failure = tapFailure;
    tapFailure = null;
    if (failure != null) {
      throw failure;
    }
  }

  private DirectionSettings settingsOf(Direction direction) {
    return Objects.requireNonNull(settings.get(direction));
  }

  private void wakeThreads() {
    connections.forEach(ProxiedConnection::wakeThreads);
  }

  private void listenOn(ServerSocket socket) {
    CountDownLatch ended = new CountDownLatch(1);
    synchronized (lock) {
      server = socket;
      accepting = ended;
    }
    startThread(
        "accept",
        () -> {
          acceptFrom(socket);
          ended.countDown();
        });
  }

  private void acceptFrom(ServerSocket socket) {
    while (true) {
      Socket client;
      try {
        client = socket.accept();
      } catch (IOException e) {
        return; // the listener was closed
      }
      int number = accepted.incrementAndGet();
      ProxiedConnection connection =
          new ProxiedConnection(
              number, client, settings, this::passToTaps, connections::remove, ending::remove);
      connections.add(connection); // on this thread, so that a cut after refuse() finds it
      startThread("connect-" + number, () -> connectToBroker(connection));
    }
  }

  private void connectToBroker(ProxiedConnection connection) {
    Socket client = connection.client;
    Socket broker = connection.broker;
    try {
      client.setTcpNoDelay(true);
      client.setSendBufferSize(SOCKET_BUFFER_BYTES);
      broker.setReceiveBufferSize(SOCKET_BUFFER_BYTES);
      broker.setSendBufferSize(SOCKET_BUFFER_BYTES);
      broker.setTcpNoDelay(true);
      broker.connect(target, CONNECT_MILLIS);
      if (!closed) {
        connection.startThreads();
        return;
      }
    } catch (IOException e) {
      // the broker cannot be reached, so the client gets a reset
    }
    connections.remove(connection);
    connection.cut(Cut.RESET);
  }

  private void passToTaps(int connection, Direction direction, ByteBuffer bytes) {
    for (Tap tap : taps) {
      try {
        tap.onBytes(connection, direction, bytes.slice());
      } catch (RuntimeException e) {
        removeTap(tap, e);
      }
    }
  }

  private void removeTap(Tap tap, RuntimeException failure) {
    taps.remove(tap);
    if (tapFailure == null) {
      tapFailure = failure;
    }
  }

  static void startThread(String name, Runnable work) {
    Thread thread = new Thread(work, "fault-proxy-" + name);
    thread.setDaemon(true);
    thread.start();
  }

  static void closeQuietly(AutoCloseable socket) {
    try {
      socket.close();
    } catch (Exception e) {
      // a socket that cannot be closed is ignored
    }
  }
}
