package io.floatvalve.internal.util;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/** Finds out whether an address names the broker's web port by mistake. Sends no credentials. */
public final class HttpProbe {
  private static final String REQUEST = "HEAD / HTTP/1.0\r\n\r\n";
  private static final String ANSWER = "HTTP/";

  private HttpProbe() {}

  /**
   * Returns whether the server answers an HTTP request within the timeout.
   *
   * @param tls null for a port without TLS
   */
  @SuppressWarnings("try") // `deadline` is never read, but closes the socket after the timeout
  public static boolean answers(
      @Nullable SSLSocketFactory tls, InetSocketAddress address, Duration timeout) {
    try (Socket raw = new Socket();
        SocketDeadline deadline = SocketDeadline.start(raw, timeout)) {
      raw.connect(address);
      try (Socket socket =
          tls == null
              ? raw
              : tls.createSocket(raw, address.getHostString(), address.getPort(), true)) {
        socket.getOutputStream().write(REQUEST.getBytes(US_ASCII));
        return new String(socket.getInputStream().readNBytes(ANSWER.length()), US_ASCII)
            .equals(ANSWER);
      }
    } catch (IOException e) {
      return false;
    }
  }
}
