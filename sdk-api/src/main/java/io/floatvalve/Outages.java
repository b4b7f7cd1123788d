package io.floatvalve;

import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Predicates for {@link ConsumerBuilder#backOffOn(Predicate)} that recognise an outage.
 *
 * <p>They match no error that the content of a message can cause, provided that the message does
 * not choose the server. So they do not match a call that times out or loses its connection: a slow
 * or large request ends in the same way. Such a failure counts as an attempt, and the next call
 * shows whether the server accepts connections.
 *
 * <p>Each predicate looks at one exception only, because {@code backOffOn} also applies it to each
 * cause.
 */
public final class Outages {
  // These are names, because the modules and libraries can be missing.
  private static final Set<String> JDBC = Set.of("java.sql.SQLException");
  private static final Set<String> HTTP =
      Set.of(
          "java.net.http.HttpConnectTimeoutException",
          "org.apache.hc.client5.http.ConnectTimeoutException",
          "org.springframework.web.client.HttpClientErrorException$TooManyRequests",
          "org.springframework.web.client.HttpServerErrorException$ServiceUnavailable");

  private Outages() {}

  /**
   * Matches if a JDBC driver cannot connect, HikariCP has no connection in time, or the database is
   * shutting down, read-only or out of connections. It knows PostgreSQL, MariaDB and MySQL.
   *
   * <p>It also matches a write in a read-only transaction, although that is a bug in the
   * application.
   */
  public static Predicate<Throwable> database() {
    return error -> isAnyOf(JDBC, error) && JdbcOutage.matches(error);
  }

  /**
   * Matches if a connection is refused or not established in time, or the host is unknown or
   * unreachable. Also matches the statuses 429 and 503 from Spring's {@code RestClient} and {@code
   * RestTemplate}. The JDK's {@code HttpClient} throws no exception for a status.
   *
   * <p>It also looks at the suppressed exceptions, where Jedis reports why it could not connect.
   */
  public static Predicate<Throwable> network() {
    return error ->
        isNetworkOutage(error)
            || Arrays.stream(error.getSuppressed()).anyMatch(Outages::isNetworkOutage);
  }

  private static boolean isNetworkOutage(Throwable error) {
    return error instanceof ConnectException
        || error instanceof NoRouteToHostException
        // The name of a stopped container is not resolved.
        || error instanceof UnknownHostException
        // Only the text distinguishes this from a read timeout.
        || (error instanceof SocketTimeoutException
            && "connect timed out".equalsIgnoreCase(error.getMessage()))
        || isAnyOf(HTTP, error);
  }

  private static boolean isAnyOf(Set<String> classNames, Throwable error) {
    for (Class<?> type = error.getClass(); type != null; type = type.getSuperclass()) {
      if (classNames.contains(type.getName())) {
        return true;
      }
    }
    return false;
  }
}
