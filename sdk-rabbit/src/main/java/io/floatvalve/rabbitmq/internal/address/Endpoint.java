package io.floatvalve.rabbitmq.internal.address;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The host and port of a broker, and whether it uses TLS.
 *
 * @param ip one of the host's IP addresses, or null if the host has not been resolved
 */
public record Endpoint(String host, int port, boolean tls, @Nullable InetAddress ip) {
  public Endpoint(String host, int port, boolean tls) {
    this(host, port, tls, null);
  }

  /** Returns an endpoint for each IP address, because one name can stand for a whole cluster. */
  public List<Endpoint> resolve() {
    try {
      return Stream.of(InetAddress.getAllByName(host))
          .map(each -> new Endpoint(host, port, tls, each))
          .toList();
    } catch (UnknownHostException e) {
      return List.of(this); // A proxy may know the name. Otherwise, connecting reports the error.
    }
  }

  /** Returns where to connect. It keeps the name of the host, which TLS verifies. */
  public InetSocketAddress socketAddress() {
    return ip == null ? new InetSocketAddress(host, port) : new InetSocketAddress(ip, port);
  }

  @Override
  public String toString() {
    return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
  }
}
