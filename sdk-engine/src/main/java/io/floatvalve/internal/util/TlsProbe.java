package io.floatvalve.internal.util;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * Makes its own TLS handshake to find out why a TLS connection fails. Client libraries often hide
 * the reason.
 */
public final class TlsProbe {
  private static final int MAX_ATTEMPTS = 4;

  private TlsProbe() {}

  /**
   * Tries a handshake. With TLS 1.3, the broker may reject the client's certificate after the
   * handshake, so this method also waits for a rejection.
   *
   * @param verifyHost whether the certificate must be valid for the host name
   * @param timeout the maximum time for connecting, for each answer of the handshake, and for a
   *     rejection
   * @return why TLS fails; null if it works, or if the host cannot be reached
   */
  public static @Nullable String findFailure(
      SSLSocketFactory sockets, String host, int port, boolean verifyHost, Duration timeout) {
    return findFailure(sockets, new InetSocketAddress(host, port), verifyHost, timeout);
  }

  /** Does the same for one of the IP addresses of a host. */
  public static @Nullable String findFailure(
      SSLSocketFactory sockets, InetSocketAddress address, boolean verifyHost, Duration timeout) {
    // If the broker rejects the client, it may reset the connection before this process has read
    // the reason. So try several times.
    for (int attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
      try {
        return tryHandshake(sockets, address, verifyHost, timeout);
      } catch (ResetException e) {
        // Try again.
      }
    }
    return null;
  }

  /** Thrown if the broker closed the connection without a reason. */
  private static final class ResetException extends Exception {
    private static final long serialVersionUID = 1L;
  }

  @SuppressWarnings("try") // `deadline` is never read, but closes the socket after the timeout
  private static @Nullable String tryHandshake(
      SSLSocketFactory sockets, InetSocketAddress address, boolean verifyHost, Duration timeout)
      throws ResetException {
    int millis = (int) Math.max(1, timeout.toMillis());
    try (Socket raw = new Socket();
        SocketDeadline deadline = SocketDeadline.start(raw, timeout.multipliedBy(2))) {
      raw.connect(address, millis);
      raw.setSoTimeout(millis);
      try (SSLSocket tls = addTls(sockets, raw, address)) {
        if (verifyHost) {
          SSLParameters parameters = tls.getSSLParameters();
          // Check the host name in the certificate. The algorithm is named after HTTPS, but it
          // works for every protocol.
          parameters.setEndpointIdentificationAlgorithm("HTTPS");
          tls.setSSLParameters(parameters);
        }
        tls.startHandshake();
        if (tls.getInputStream().read() < 0) {
          throw new ResetException();
        }
      }
      return null;
    } catch (SSLException e) {
      if (e.getCause() instanceof EOFException || e.getCause() instanceof SocketException) {
        throw new ResetException();
      }
      return TlsFailure.explain(e);
    } catch (SocketException e) {
      throw new ResetException();
    } catch (IOException e) {
      return null;
    }
  }

  /**
   * Returns whether the server at a port uses TLS.
   *
   * @param timeout the limit for connecting, and for each answer of the handshake
   */
  public static boolean usesTls(String host, int port, Duration timeout) {
    return usesTls(new InetSocketAddress(host, port), timeout);
  }

  /** Does the same for one of the IP addresses of a host. */
  @SuppressWarnings("try") // `deadline` is never read, but closes the socket after the timeout
  public static boolean usesTls(InetSocketAddress address, Duration timeout) {
    int millis = (int) Math.max(1, timeout.toMillis());
    try (Socket raw = new Socket();
        SocketDeadline deadline = SocketDeadline.start(raw, timeout.multipliedBy(2))) {
      raw.connect(address, millis);
      raw.setSoTimeout(millis);
      try (SSLSocket tls = addTls(SSLContext.getDefault().getSocketFactory(), raw, address)) {
        tls.startHandshake();
        return true;
      }
    } catch (SocketTimeoutException e) {
      return false;
    } catch (SSLException e) {
      // A failed handshake, for example because of an untrusted certificate, also shows that the
      // server uses TLS.
      boolean other = String.valueOf(e.getMessage()).contains("Unsupported or unrecognized");
      return !other && !(e.getCause() instanceof EOFException);
    } catch (IOException | NoSuchAlgorithmException e) {
      return false;
    }
  }

  private static SSLSocket addTls(SSLSocketFactory sockets, Socket raw, InetSocketAddress address)
      throws IOException {
    return (SSLSocket) sockets.createSocket(raw, address.getHostString(), address.getPort(), true);
  }
}
