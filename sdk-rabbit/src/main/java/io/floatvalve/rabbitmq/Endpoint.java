package io.floatvalve.rabbitmq;

/** The host and port of a broker, and whether it uses TLS. */
record Endpoint(String host, int port, boolean tls) {
  @Override
  public String toString() {
    return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
  }
}
