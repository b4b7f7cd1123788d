package io.floatvalve.spring.internal.connection;

import io.floatvalve.MessagingException;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.ssl.jks.JksSslStoreBundle;
import org.springframework.boot.ssl.jks.JksSslStoreDetails;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;
import org.springframework.util.ResourceUtils;
import org.springframework.util.StringUtils;

/** Configures the connection from {@code spring.rabbitmq.*}, also without spring-rabbit. */
public final class SpringRabbitConnection {
  public static final String PREFIX = "spring.rabbitmq";

  /** Unlike a URI, an address of Spring Boot has no percent-encoding. */
  private static final Pattern ADDRESS =
      Pattern.compile(
          "(?i)(?:amqp(?<tls>s)?://)?(?:(?<user>[^:/]*)(?::(?<password>[^/]*|[^@]*))?@)?(?<node>[^/]*)(?:/(?<vhost>.*))?",
          Pattern.DOTALL);

  private final Binder binder;
  private final BeanFactory beans;
  private final List<Matcher> addresses;
  private final boolean hasAddresses;

  public SpringRabbitConnection(Environment environment, BeanFactory beans) {
    this.binder = Binder.get(environment);
    this.beans = beans;
    String host =
        text("host").orElse("localhost") + text("port").map(port -> ":" + port).orElse("");
    List<String> listed =
        binder.bind(PREFIX + ".addresses", Bindable.listOf(String.class)).orElseGet(List::of);
    hasAddresses = !listed.isEmpty();
    addresses =
        (listed.isEmpty() ? List.of(host) : listed)
            .stream().map(each -> ADDRESS.matcher(each.strip())).filter(Matcher::matches).toList();
  }

  /**
   * Returns what spring-rabbit connects to. With Testcontainers, this differs from the properties.
   */
  public static Optional<Object> details(BeanFactory beans) {
    return BootBeans.find(beans, "RabbitConnectionDetails", "amqp", "rabbitmq");
  }

  /** Returns whether a bean replaces the properties, as with Testcontainers. */
  boolean hasOwnDetails() {
    return details(beans)
        .filter(
            each -> !each.getClass().getSimpleName().equals("PropertiesRabbitConnectionDetails"))
        .isPresent();
  }

  /** Returns false if the application's settings name a broker, and it is another one. */
  boolean allows(String host, int port, String virtualHost) {
    boolean named = hasOwnDetails() || hasAddresses || text("host").isPresent();
    return !named || connectsTo(host, port, virtualHost);
  }

  /** An address without a port matches every port, because TLS changes it. */
  public boolean connectsTo(String host, int port, String virtualHost) {
    Optional<Object> own = details(beans).filter(any -> hasOwnDetails());
    return virtualHost.equals(
            own.map(SpringRabbitConnection::virtualHostOf).orElseGet(this::virtualHost))
        && own.map(SpringRabbitConnection::nodesOf)
            .orElseGet(this::nodes)
            .map(node -> node.replaceAll("[\\[\\]]", ""))
            .anyMatch(
                node -> node.equalsIgnoreCase(host) || node.equalsIgnoreCase(host + ":" + port));
  }

  private Stream<String> nodes() {
    return addresses.stream().map(each -> each.group("node"));
  }

  private String virtualHost() {
    return ofAddress("vhost")
        .or(() -> text("virtual-host"))
        .filter(each -> !each.isEmpty())
        .orElse("/");
  }

  private static Stream<String> nodesOf(Object details) {
    List<?> nodes = (List<?>) Objects.requireNonNull(BootBeans.call(details, "getAddresses"));
    return nodes.stream()
        .map(each -> BootBeans.call(each, "host") + ":" + BootBeans.call(each, "port"));
  }

  private static String virtualHostOf(Object details) {
    return Objects.toString(BootBeans.call(details, "getVirtualHost"), "/");
  }

  /** Returns a builder with the address, the login and the TLS of Spring Boot's settings. */
  public RabbitMessaging.Builder newBuilder() {
    RabbitMessaging.Builder builder = RabbitMessaging.builder();
    details(beans)
        .ifPresentOrElse(each -> applyDetails(each, builder), () -> applyProperties(builder));
    return tune(builder);
  }

  /** Applies the other properties. */
  public RabbitMessaging.Builder tune(RabbitMessaging.Builder builder) {
    text("address-shuffle-mode")
        .ifPresent(mode -> builder.shuffleAddresses(mode.equalsIgnoreCase("random")));
    text("requested-heartbeat")
        .map(each -> DurationStyle.detectAndParse(each, ChronoUnit.SECONDS))
        .ifPresent(
            time ->
                builder.connectionFactory(
                    client -> client.setRequestedHeartbeat((int) time.toSeconds())));
    text("connection-timeout")
        .map(DurationStyle::detectAndParse)
        .ifPresent(
            time ->
                builder.connectionFactory(
                    client -> client.setConnectionTimeout((int) time.toMillis())));
    return builder;
  }

  private @Nullable SslBundle bundle() {
    return text("ssl.bundle")
        .map(name -> beans.getBean(SslBundles.class).getBundle(name))
        .orElse(null);
  }

  private void applyProperties(RabbitMessaging.Builder builder) {
    applyNodes(nodes(), bundle(), builder);
    builder.credentials(
        ofAddress("user").or(() -> text("username")).orElse("guest"),
        ofAddress("password").or(() -> text("password")).orElse("guest"));
    builder.virtualHost(virtualHost());
  }

  private void applyDetails(Object details, RabbitMessaging.Builder builder) {
    boolean hasBundle =
        ClassUtils.hasMethod(details.getClass(), "getSslBundle"); // from Boot 3.5 on
    applyNodes(
        nodesOf(details),
        hasBundle ? (SslBundle) BootBeans.call(details, "getSslBundle") : bundle(),
        builder);
    builder.credentials(
        Objects.toString(BootBeans.call(details, "getUsername"), "guest"),
        () -> Objects.toString(BootBeans.call(details, "getPassword"), "guest"));
    builder.virtualHost(virtualHostOf(details));
  }

  private void applyNodes(
      Stream<String> nodes, @Nullable SslBundle bundle, RabbitMessaging.Builder builder) {
    boolean tls =
        ofAddress("tls").isPresent()
            || (!isPlainUri() && (bundle != null || flag("ssl.enabled", false)));
    builder.uri(nodes.map(node -> (tls ? "amqps://" : "amqp://") + node).toArray(String[]::new));
    if (tls) {
      requireVerification();
      Optional.ofNullable(bundle)
          .or(this::stores)
          .map(SslBundle::createSslContext)
          .ifPresent(builder::sslContext);
    }
  }

  /** For Spring Boot, the scheme of an address counts more than {@code ssl.enabled}. */
  private boolean isPlainUri() {
    return addresses.get(0).group().startsWith("amqp://");
  }

  /** Returns a property that turns the verification of TLS off. */
  public Optional<String> disabledVerification() {
    return Stream.of("ssl.validate-server-certificate", "ssl.verify-hostname")
        .filter(each -> !flag(each, true))
        .map(each -> PREFIX + "." + each)
        .findFirst();
  }

  public void requireVerification() {
    String property = disabledVerification().orElse(null);
    if (property != null) {
      throw new MessagingException(
          "The property %s is false, but Floatvalve always verifies the broker. Remove it, and put the certificate of the broker's authority into an SSL bundle."
              .formatted(property),
          null);
    }
  }

  private Optional<SslBundle> stores() {
    JksSslStoreDetails keys = store("ssl.key-store", "PKCS12");
    JksSslStoreDetails trust = store("ssl.trust-store", "JKS");
    return keys == null && trust == null
        ? Optional.empty()
        : Optional.of(SslBundle.of(new JksSslStoreBundle(keys, trust)));
  }

  private @Nullable JksSslStoreDetails store(String name, String defaultType) {
    String type = text(name + "-type").orElse(defaultType);
    String password = text(name + "-password").orElse(null);
    return text(name)
        .map(file -> new JksSslStoreDetails(type, null, locationOf(file), password))
        .orElse(null);
  }

  /**
   * For spring-rabbit, a location without a prefix is on the class path. For a bundle, it is a
   * file.
   */
  private static String locationOf(String store) {
    return ResourceUtils.isUrl(store)
        ? store
        : ResourceUtils.CLASSPATH_URL_PREFIX + StringUtils.trimLeadingCharacter(store, '/');
  }

  private Optional<String> ofAddress(String part) {
    return Optional.ofNullable(addresses.get(0).group(part));
  }

  private boolean flag(String name, boolean otherwise) {
    return binder.bind(PREFIX + "." + name, Boolean.class).orElseGet(() -> otherwise);
  }

  private Optional<String> text(String name) {
    return Optional.of(binder.bind(PREFIX + "." + name, String.class).orElseGet(() -> ""))
        .filter(each -> !each.isEmpty());
  }
}
