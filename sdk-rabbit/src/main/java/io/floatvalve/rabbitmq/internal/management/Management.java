package io.floatvalve.rabbitmq.internal.management;

import static io.floatvalve.internal.util.Bounds.within;

import io.floatvalve.internal.admin.AdminHttp;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.rabbitmq.internal.connection.Credentials;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;

/**
 * How to connect to RabbitMQ's management API. This API returns what AMQP does not: the backlog of
 * a queue, its other consumers, and alarms. It needs the plugin {@code rabbitmq_management}.
 * Immutable; each {@code with} method returns a changed copy.
 */
public final class Management {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private final String url;
  private final Supplier<Credentials> credentials;
  private final String virtualHost;
  private final Duration interval;
  private final Callable<SSLContext> tls;

  private Management(
      String url,
      Supplier<Credentials> credentials,
      String virtualHost,
      Duration interval,
      Callable<SSLContext> tls) {
    this.tls = tls;
    this.url = url;
    this.credentials = credentials;
    this.virtualHost = virtualHost;
    this.interval = within("interval", interval, Duration.ofMillis(100), Duration.ofHours(1));
    Object unused = http(); // throws if the address is invalid
  }

  /**
   * Returns the default settings for an address: the user {@code guest} and the virtual host {@code
   * /}.
   *
   * @param url {@code http://host:port} or {@code https://…}
   * @throws IllegalArgumentException if it is invalid, or contains a user or password
   */
  public static Management at(String url) {
    return new Management(
        url, () -> Credentials.GUEST, "/", Duration.ofSeconds(2), SSLContext::getDefault);
  }

  /**
   * Sets the user and password. The user needs the tag {@code management}. The tag {@code
   * monitoring} is needed to read alarms.
   */
  public Management withCredentials(Supplier<Credentials> credentials) {
    return new Management(url, credentials, virtualHost, interval, tls);
  }

  public Management withVirtualHost(String virtualHost) {
    return new Management(url, credentials, virtualHost, interval, tls);
  }

  public Management withTls(Callable<SSLContext> tls) {
    return new Management(url, credentials, virtualHost, interval, tls);
  }

  /** Sets the shortest time between two requests for the same queue. Default: 2 s. */
  Management withInterval(Duration interval) {
    return new Management(url, credentials, virtualHost, interval, tls);
  }

  /** Returns a reader of the broker's statistics. It does not have to be closed. */
  public BrokerStatisticsReader statisticsReader() {
    return new ManagementViews(http(), virtualHost, interval);
  }

  public HarmfulPolicies harmfulPolicies() {
    return new HarmfulPolicies(http(), virtualHost);
  }

  private AdminHttp http() {
    return new AdminHttp(url, this::authorization, TIMEOUT, null, tls);
  }

  private String authorization() {
    Credentials user = credentials.get();
    String both = user.username() + ":" + user.password();
    return "Basic " + Base64.getEncoder().encodeToString(both.getBytes(StandardCharsets.UTF_8));
  }

  @Override
  public String toString() {
    return "Management[" + url + ", virtual host " + virtualHost + "]";
  }
}
