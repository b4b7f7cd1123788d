package io.floatvalve.rabbitmq.internal.connection;

/** The host and port of a broker, and whether it uses TLS. */
public record Endpoint(String host, int port, boolean tls) {
  @Override
  public String toString() {
    return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
  }
}
