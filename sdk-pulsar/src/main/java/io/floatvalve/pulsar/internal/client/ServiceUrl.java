package io.floatvalve.pulsar.internal.client;

import java.net.URI;
import java.net.URISyntaxException;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;

/** Reads service URLs. No exception contains the URL, because a secret can be anywhere in it. */
final class ServiceUrl {
  private static final Map<String, Integer> DEFAULT_PORTS =
      Map.of("pulsar://", 6650, "pulsar+ssl://", 6651, "http://", 80, "https://", 443);

  private ServiceUrl() {}

  /** Returns the form {@code scheme://host:port,host:port} that Pulsar's client needs. */
  static String normalize(String serviceUrl) {
    String scheme = schemeOf(serviceUrl.strip());
    if (!DEFAULT_PORTS.containsKey(scheme)) {
      throw new IllegalArgumentException(
          (scheme.isEmpty() ? "serviceUrl has no scheme. It" : "serviceUrl")
              + " must begin with pulsar://, pulsar+ssl://, http:// or https://, as in"
              + " pulsar://localhost:6650");
    }
    if (serviceUrl.contains("@")) {
      throw new IllegalArgumentException(
          "serviceUrl must not contain a user or password: use token(...) or client(...)");
    }
    StringJoiner url = new StringJoiner(",", scheme, "");
    for (String each : serviceUrl.split("[,;]", -1)) {
      String own = schemeOf(each.strip());
      if (!own.isEmpty() && !own.equals(scheme)) {
        throw new IllegalArgumentException("serviceUrl must have the same scheme for all hosts");
      }
      url.add(hostAndPort(each.strip().substring(own.length())));
    }
    return url.toString();
  }

  static int port(URI address) {
    return address.getPort() >= 0
        ? address.getPort()
        : Objects.requireNonNull(DEFAULT_PORTS.get(address.getScheme() + "://"));
  }

  static String schemeOf(String address) {
    int end = address.indexOf("://");
    return end < 0 ? "" : address.substring(0, end + 3).toLowerCase(Locale.ROOT);
  }

  private static String hostAndPort(String text) {
    String host = text.endsWith("/") ? text.substring(0, text.length() - 1) : text;
    if (host.isEmpty()) {
      throw new IllegalArgumentException("serviceUrl has no host, or a separator without a host");
    }
    URI uri;
    try {
      uri = new URI("pulsar://" + host);
    } catch (URISyntaxException e) {
      throw new IllegalArgumentException("serviceUrl is not a valid address: " + e.getReason());
    }
    if (uri.getHost() == null || uri.getPort() == 0 || uri.getPort() > 65_535) {
      throw new IllegalArgumentException(
          "serviceUrl must contain host names, each with a port from 1 to 65535 or without a port");
    }
    if (uri.getRawQuery() != null || uri.getRawFragment() != null || !uri.getRawPath().isEmpty()) {
      throw new IllegalArgumentException("serviceUrl must have no path, query or fragment");
    }
    return host;
  }
}
