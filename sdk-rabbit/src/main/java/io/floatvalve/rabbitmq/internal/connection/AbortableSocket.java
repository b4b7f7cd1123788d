package io.floatvalve.rabbitmq.internal.connection;

import com.rabbitmq.client.SocketConfigurator;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.util.SocketDeadline;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.Objects;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * The socket of one connection, with or without TLS. Any thread can close it at once, even while
 * another thread is blocked in a write.
 *
 * <p>RabbitMQ's client uses this object as its socket. Internally, there is a TCP socket, and for
 * TLS an SSL socket on top of it. Closing an SSL socket can block while the peer does not read.
 * Closing the TCP socket never blocks.
 */
@SuppressWarnings("UnsynchronizedOverridesSynchronized") // `tcp` synchronizes where needed
public final class AbortableSocket extends Socket {
  private final Socket tcp;
  private final @Nullable SSLSocketFactory tls;
  private final int tlsTimeoutMillis;
  private final SocketConfigurator configurator;
  private volatile Socket outermost;
  private volatile @Nullable WriteBuffer out;
  private volatile @Nullable WatchedInput in;

  /**
   * Creates a socket that is not connected yet.
   *
   * @param tls null for plain TCP
   * @param tlsTimeoutMillis the limit for the TLS handshake; 0 for none
   * @param configurator receives the SSL socket before its handshake, or without TLS the TCP socket
   *     before it connects
   */
  AbortableSocket(
      Socket tcp,
      @Nullable SSLSocketFactory tls,
      int tlsTimeoutMillis,
      SocketConfigurator configurator) {
    this.tcp = tcp;
    this.outermost = tcp;
    this.tls = tls;
    this.tlsTimeoutMillis = tlsTimeoutMillis;
    this.configurator = configurator;
  }

  /** Connects within the timeout, and then performs the TLS handshake if needed. */
  @Override
  public void connect(SocketAddress address, int timeoutMillis) throws IOException {
    if (tls == null) {
      configurator.configure(tcp);
    }
    tcp.connect(address, timeoutMillis);
    if (tls != null) {
      InetSocketAddress peer = (InetSocketAddress) address;
      SSLSocket ssl =
          (SSLSocket)
              tls.createSocket(tcp, peer.getHostString(), peer.getPort(), /* autoClose= */ true);
      configurator.configure(ssl);
      handshake(ssl, tlsTimeoutMillis == 0 ? Integer.MAX_VALUE : tlsTimeoutMillis);
      outermost = ssl;
    }
    in = new WatchedInput(outermost.getInputStream());
    out = new WriteBuffer(outermost.getOutputStream());
  }

  private void handshake(SSLSocket ssl, int timeoutMillis) throws IOException {
    SSLParameters parameters = ssl.getSSLParameters();
    // "HTTPS" is the JDK's name for the verification of host names. It applies to other
    // protocols too.
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    ssl.setSSLParameters(parameters);
    tcp.setSoTimeout(timeoutMillis);
    try (SocketDeadline deadline = SocketDeadline.start(tcp, Duration.ofMillis(timeoutMillis))) {
      try {
        ssl.startHandshake();
      } catch (IOException e) {
        throw deadline.isOver()
            ? new SocketTimeoutException(
                "the TLS handshake took more than " + TimeText.of(Duration.ofMillis(timeoutMillis)))
            : e;
      }
    }
  }

  /** Closes the TCP socket at once. A blocked write of another thread then fails. */
  public void abort() {
    try {
      tcp.setSoLinger(true, 0);
    } catch (SocketException e) {
      // The exception is ignored, because the socket is already closed.
    }
    try {
      tcp.close();
    } catch (IOException e) {
      // The exception is ignored, because the socket is already closed.
    }
  }

  /** See {@link WatchedInput#expectHeartbeats}. */
  void expectHeartbeats() {
    Objects.requireNonNull(in).expectHeartbeats();
  }

  /** Returns for how long the broker has sent nothing but heartbeats. */
  public long silenceNanos() {
    WatchedInput input = in;
    return input == null ? Long.MAX_VALUE : input.silenceNanos();
  }

  /**
   * Waits until no other thread is writing to the socket. Returns false if a write is still blocked
   * after the timeout.
   */
  boolean acceptsWrites(Duration timeout) {
    WriteBuffer output = out;
    return output == null || output.acceptsWrites(timeout.toNanos());
  }

  /** Returns for how long the running write has been blocked; 0 if there is none. */
  long blockedWriteNanos() {
    WriteBuffer output = out;
    return output == null ? 0 : output.blockedNanos();
  }

  /**
   * Returns the buffered output stream of the socket. Throws an exception if the socket is not
   * connected yet.
   */
  public WriteBuffer output() throws IOException {
    WriteBuffer output = out;
    if (output == null) {
      throw new SocketException("the socket is not connected yet");
    }
    return output;
  }

  @Override
  public OutputStream getOutputStream() throws IOException {
    return output();
  }

  @Override
  public InputStream getInputStream() throws IOException {
    WatchedInput input = in;
    return input == null ? outermost.getInputStream() : input;
  }

  @Override
  public void close() throws IOException {
    try {
      outermost.close();
    } finally {
      tcp.close();
    }
  }

  @Override
  public boolean isClosed() {
    return tcp.isClosed();
  }

  @Override
  public boolean isConnected() {
    return tcp.isConnected();
  }

  @Override
  public InetAddress getInetAddress() {
    return tcp.getInetAddress();
  }

  @Override
  public InetAddress getLocalAddress() {
    return tcp.getLocalAddress();
  }

  @Override
  public int getPort() {
    return tcp.getPort();
  }

  @Override
  public int getLocalPort() {
    return tcp.getLocalPort();
  }

  @Override
  public void setSoTimeout(int millis) throws SocketException {
    tcp.setSoTimeout(millis);
  }

  @Override
  public int getSendBufferSize() throws SocketException {
    return tcp.getSendBufferSize();
  }

  @Override
  public int getSoTimeout() throws SocketException {
    return tcp.getSoTimeout();
  }

  @Override
  public void setSoLinger(boolean on, int seconds) throws SocketException {
    tcp.setSoLinger(on, seconds);
  }

  @Override
  public String toString() {
    return "AbortableSocket[" + tcp + "]";
  }
}
