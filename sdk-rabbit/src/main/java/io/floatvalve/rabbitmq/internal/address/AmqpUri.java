package io.floatvalve.rabbitmq.internal.address;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The parts of an AMQP URI. Missing parts are null.
 *
 * <p>{@link java.net.URI} is not used: it rejects host names with an underscore, and repeats the
 * password in its exceptions.
 *
 * <p>The scheme can be in upper or lower case, and white space around the address is ignored. An
 * {@code @} after a {@code /} is invalid: in {@code app:p@a/v@b}, the host could be {@code a} or
 * {@code b}, and the wrong one would receive the password.
 *
 * @param virtualHost the path; null if it is empty or {@code /}
 */
public record AmqpUri(
    List<Endpoint> endpoints,
    @Nullable String username,
    @Nullable String password,
    @Nullable String virtualHost,
    Map<UriParameter, Integer> parameters) {
  private static final int PLAIN_PORT = 5672;
  private static final int TLS_PORT = 5671;
  private static final Pattern NEXT_URI = Pattern.compile("(?i)[,;]\\s*+(?=amqps?://)");

  /** Parses URIs that are separated by commas or semicolons, with or without white space. */
  public static Stream<AmqpUri> parseList(String uris) {
    return Stream.of(NEXT_URI.split(uris, -1)).map(each -> parse(each.strip()));
  }

  /**
   * Parses {@code amqp[s]://[user[:password]@]host[:port][,host...][/vhost][?query]},
   * percent-encoded.
   *
   * @throws IllegalArgumentException if it is invalid. The message contains neither user nor
   *     password
   */
  static AmqpUri parse(String uri) {
    int schemeEnd = uri.indexOf("://");
    String scheme = schemeEnd < 0 ? "" : uri.substring(0, schemeEnd);
    boolean tls = scheme.equalsIgnoreCase("amqps");
    if (!tls && !scheme.equalsIgnoreCase("amqp")) {
      throw invalid(uri, schemeProblem(scheme));
    }
    if (uri.indexOf('#') >= 0) {
      throw invalid(uri, "must have no fragment: encode # as %23");
    }
    String[] restAndQuery = uri.substring(schemeEnd + 3).split("\\?", 2);
    var parameters = parameters(uri, restAndQuery.length == 1 ? "" : restAndQuery[1]);
    String rest = restAndQuery[0];
    int at = rest.lastIndexOf('@');
    if (rest.lastIndexOf('/', at) >= 0) {
      throw invalid(
          uri,
          "has an @ after a /, so its host is unclear: in the user, the password and the virtual"
              + " host, encode @ as %40 and / as %2F");
    }
    String[] user = at < 0 ? new String[0] : rest.substring(0, at).split(":", 2);
    if (user.length > 1 && repeatsUser(user[0], user[1])) {
      throw invalid(uri, "must name the user once, or repeat the scheme after each comma");
    }
    String[] hostsAndPath = rest.substring(at + 1).split("/", 2);
    String path = hostsAndPath.length == 1 ? "" : hostsAndPath[1];
    if (path.indexOf('/') >= 0) {
      throw invalid(uri, "must have one path segment, the virtual host: encode / as %2F");
    }
    return new AmqpUri(
        Stream.of(hostsAndPath[0].split(",", -1))
            .map(each -> hostAndPort(uri, withoutSpaces(uri, each.strip()), tls))
            .toList(),
        user.length > 0 ? decode(uri, user[0]) : null,
        user.length > 1 ? decode(uri, user[1]) : null,
        path.isEmpty() ? null : decode(uri, path),
        parameters);
  }

  /** In {@code app:pw@a,app:pw@b}, the password would otherwise be {@code pw@a,app:pw}. */
  private static boolean repeatsUser(String username, String password) {
    return password.contains("@") && password.contains("," + username + ":");
  }

  private static String schemeProblem(String scheme) {
    String rule = "must begin with amqp:// or amqps://";
    if (scheme.isEmpty()) {
      return "has no scheme. It "
          + rule
          + ", as in amqp://localhost:5672. It is hidden here, because it can contain a password";
    }
    return scheme.matches("(?i)https?")
        ? rule + ", and name the port for AMQP, by default 5672, instead of the management port"
        : rule;
  }

  private static Map<UriParameter, Integer> parameters(String uri, String query) {
    Map<UriParameter, Integer> values = new EnumMap<>(UriParameter.class);
    for (String pair : query.isEmpty() ? new String[0] : query.split("&", -1)) {
      UriParameter parameter = parameterOf(uri, pair);
      String value = pair.substring(pair.indexOf('=') + 1);
      int number = value.matches("\\d{1,9}") ? Integer.parseInt(value) : -1;
      if (number < 0 || number > parameter.max || values.put(parameter, number) != null) {
        throw invalid(uri, "must have one " + parameter.key() + ", from 0 to " + parameter.max);
      }
    }
    return values;
  }

  private static UriParameter parameterOf(String uri, String pair) {
    for (UriParameter each : UriParameter.values()) {
      if (pair.startsWith(each.key() + "=")) {
        return each;
      }
    }
    // The name is not in the message, because it can be a part of the password.
    throw invalid(
        uri,
        "may only have the parameters heartbeat, connection_timeout and channel_max: use the"
            + " builder for other settings, and encode a ? in the password as %3F");
  }

  private static String withoutSpaces(String uri, String part) {
    if (part.chars().anyMatch(c -> Character.isWhitespace(c) || Character.isISOControl(c))) {
      throw invalid(uri, "must have no space or control character: encode one as %20");
    }
    return part;
  }

  private static Endpoint hostAndPort(String uri, String text, boolean tls) {
    String host;
    String port;
    if (text.startsWith("[")) {
      int end = text.indexOf(']');
      if (end < 0) {
        throw invalid(uri, "has a [ without a ]");
      }
      host = text.substring(1, end);
      port = text.substring(end + 1);
    } else {
      int colon = text.indexOf(':');
      host = colon < 0 ? text : text.substring(0, colon);
      port = colon < 0 ? "" : text.substring(colon);
    }
    if (host.isEmpty()) {
      throw invalid(uri, "must name a host");
    }
    if (port.isEmpty()) {
      return new Endpoint(host, tls ? TLS_PORT : PLAIN_PORT, tls);
    }
    int number = port.matches(":\\d{1,5}") ? Integer.parseInt(port.substring(1)) : 0;
    if (number < 1 || number > 65_535) {
      // The invalid port is not in the message, because it can be a part of the password.
      throw invalid(uri, "must have a port from 1 to 65535, or none");
    }
    return new Endpoint(host, number, tls);
  }

  private static String decode(String uri, String text) {
    String encoded = withoutSpaces(uri, text).replace("+", "%2B");
    try {
      return URLDecoder.decode(encoded, StandardCharsets.UTF_8);
    } catch (IllegalArgumentException e) {
      // The cause is left out, because its message contains a part of the password.
      throw invalid(uri, "has a % without two hexadecimal digits after it");
    }
  }

  private static IllegalArgumentException invalid(String uri, String what) {
    return new IllegalArgumentException("address '" + redacted(uri) + "' " + what);
  }

  /** Returns only the scheme, since the password can be anywhere in an invalid address. */
  private static String redacted(String uri) {
    int scheme = uri.indexOf("://");
    boolean plausible = scheme > 0 && uri.substring(0, scheme).matches("[a-zA-Z]+");
    String shown = plausible ? uri.substring(0, scheme + 3) : "";
    return uri.length() == shown.length() ? uri : shown + "***";
  }

  @Override
  public String toString() {
    return "AmqpUri" + endpoints;
  }
}
