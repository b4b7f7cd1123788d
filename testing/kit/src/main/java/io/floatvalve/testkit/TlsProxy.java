package io.floatvalve.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;

/**
 * A proxy on 127.0.0.1 that accepts TLS connections and forwards them to a broker without TLS. With
 * several proxies, the same broker can have several certificates, such as an expired one.
 *
 * <p>Thread-safe. Its threads are daemons and end with {@link #close}.
 */
public final class TlsProxy implements AutoCloseable {
  private final SSLServerSocket server;
  private final AtomicInteger clientsThatSentData = new AtomicInteger();
  private final AtomicInteger endedConnections = new AtomicInteger();
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
  private volatile @Nullable InetSocketAddress brokerAddress;

  private TlsProxy(SSLServerSocket server) {
    this.server = server;
    startThread(this::acceptConnections);
  }

  /**
   * Opens a proxy on a free port. Until {@link #setBrokerAddress} is called, it closes connections
   * after the TLS handshake.
   *
   * @param context the certificate of the proxy, and the authority that signs the certificates of
   *     clients
   * @param clientCertificateRequired whether a client without a certificate is refused
   */
  public static TlsProxy open(SSLContext context, boolean clientCertificateRequired) {
    try {
      SSLServerSocket server =
          (SSLServerSocket)
              context
                  .getServerSocketFactory()
                  .createServerSocket(0, 50, InetAddress.getLoopbackAddress());
      server.setNeedClientAuth(clientCertificateRequired);
      return new TlsProxy(server);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public void setBrokerAddress(String host, int port) {
    brokerAddress = new InetSocketAddress(host, port);
  }

  /** Returns the port to connect to. */
  public int port() {
    return server.getLocalPort();
  }

  /** Returns how many clients have completed the TLS handshake and then sent data. */
  public int clientsThatSentData() {
    return clientsThatSentData.get();
  }

  /** Returns how many connections have ended, including those whose handshake failed. */
  public int endedConnections() {
    return endedConnections.get();
  }

  private void acceptConnections() throws IOException {
    while (true) {
      SSLSocket client = (SSLSocket) server.accept();
      startThread(() -> forwardToBroker(client));
    }
  }

  private void forwardToBroker(SSLSocket client) throws IOException {
    sockets.add(client);
    try (client) {
      byte[] first = new byte[1];
      if (client.getInputStream().read(first) < 0) {
        return;
      }
      clientsThatSentData.incrementAndGet();
      InetSocketAddress target = brokerAddress;
      if (target == null) {
        return;
      }
      try (Socket broker = new Socket()) {
        sockets.add(broker);
        broker.connect(target);
        broker.getOutputStream().write(first);
        startThread(() -> copyBytes(broker, client));
        client.getInputStream().transferTo(broker.getOutputStream());
        sockets.remove(broker);
      }
    } finally {
      sockets.remove(client);
      endedConnections.incrementAndGet();
    }
  }

  private static void copyBytes(Socket from, Socket to) throws IOException {
    try (from;
        to) {
      from.getInputStream().transferTo(to.getOutputStream());
    }
  }

  private interface Work {
    void run() throws IOException;
  }

  private static void startThread(Work work) {
    Thread thread =
        new Thread(
            () -> {
              try {
                work.run();
              } catch (IOException e) {
                // the connection was closed, or the handshake failed
              }
            },
            "tls-proxy");
    thread.setDaemon(true);
    thread.start();
  }

  /** Closes the port and all connections. */
  @Override
  public void close() {
    try {
      server.close();
      for (Socket each : sockets) {
        each.close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
