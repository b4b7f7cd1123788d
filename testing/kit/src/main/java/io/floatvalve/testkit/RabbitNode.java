package io.floatvalve.testkit;

import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A RabbitMQ broker for tests: either a private node of the RabbitMQ that is installed on this
 * machine, or an external broker, of which only the address is known.
 *
 * <p>A private node has its own name, ports, Erlang port mapper, cookie and folders. It listens on
 * 127.0.0.1 only, and does not affect other brokers. Its folders are in the directory of the system
 * property {@code floatvalve.scratch}, {@code target} by default. It ends with this JVM at the
 * latest. If the JVM was killed, the next JVM that starts a node in the same directory ends the old
 * node.
 *
 * <p>Environment variables choose the broker. {@code FLOATVALVE_RABBIT} is the AMQP URI of an
 * external one, for {@link #findOrStart} and {@link #shared}. {@code FLOATVALVE_RABBIT_CHROOT} is a
 * directory with a complete Debian and RabbitMQ, which is started by {@code chroot}. This needs
 * root, and {@code /proc} mounted inside. {@code FLOATVALVE_RABBIT_BIN} is the folder of {@code
 * rabbitmq-server}. Without these variables, the usual folders are searched.
 *
 * <p>The methods that need the process of the broker throw {@link UnsupportedOperationException}
 * for an external one. Only the static methods and the simple getters are thread-safe. Needs
 * amqp-client on the class path.
 */
public final class RabbitNode implements AutoCloseable {
  /** Which installation of RabbitMQ a broker runs. */
  public enum Origin {
    /** A broker that runs elsewhere. Only its address is known. */
    EXTERNAL,
    /** A private node of the RabbitMQ installed on this machine. */
    INSTALLED,
    /** A private node of a RabbitMQ that is installed in a separate directory. */
    CHROOT
  }

  private static final String TLS_PORT = "listeners.ssl.1 = 127.0.0.1:";
  private static final Duration START_LIMIT = Duration.ofMinutes(5);
  private static final Duration STOP_LIMIT = Duration.ofSeconds(30);

  /**
   * A quorum queue of 4.3 can lose the timer of its consumer timeout until its next command
   * (docs/internals/rabbitmq.md). This starts one process that lets all queues check their timers.
   */
  private static final String RESTART_LOST_TIMERS =
      """
      whereis(restart_lost_timers) =/= undefined orelse register(restart_lost_timers, spawn(
        fun Loop() ->
          catch [ra:cast_aux_command(amqqueue:get_pid(Q), eval)
                 || Q <- rabbit_amqqueue:list_by_type(quorum)],
          timer:sleep(500),
          Loop()
        end)).
      """;

  private static final Set<RabbitNode> OPEN = ConcurrentHashMap.newKeySet();
  private static final Reused SHARED = new Reused();
  private static final Reused DISRUPTABLE = new Reused();

  static {
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(() -> OPEN.forEach(RabbitNode::killAndDelete), "rabbit-node-exit"));
  }

  private final Origin origin;
  private final URI address;
  private final @Nullable RabbitProcess local;
  private volatile boolean shared;
  private volatile @Nullable String version;

  private RabbitNode(Origin origin, URI address, @Nullable RabbitProcess local) {
    this.origin = origin;
    this.address = address;
    this.local = local;
  }

  /** Returns whether {@link #findOrStart} and {@link #shared} can return a broker. */
  public static boolean available() {
    return whyMissing().isEmpty();
  }

  /**
   * Returns why {@link #findOrStart} and {@link #shared} cannot return a broker, and what to do
   * about it. Empty if they can. Starts nothing.
   */
  public static Optional<String> whyMissing() {
    return externalAddress().isPresent() ? Optional.empty() : whyCannotStart();
  }

  /**
   * Returns why {@link #start} cannot start a node, and what to do about it. Empty if it can.
   * Starts nothing.
   */
  public static Optional<String> whyCannotStart() {
    RabbitInstall.Found found = find();
    return found.install().isPresent() ? Optional.empty() : Optional.of(found.whyMissing());
  }

  /** Starts a private node with the broker's default configuration. */
  public static RabbitNode start() {
    return start(List.of());
  }

  /**
   * Starts a private node. Waits until it accepts connections, which typically takes 5 to 10
   * seconds.
   *
   * @param configuration lines for {@code rabbitmq.conf}, such as {@code consumer_timeout = 10000}
   * @throws IllegalStateException if RabbitMQ is not installed (see {@link #whyCannotStart}), or
   *     the node does not start within five minutes. Then the message contains its log
   */
  public static RabbitNode start(List<String> configuration) {
    RabbitInstall install = install();
    Path scratch = scratch();
    OwnedProcesses.killOrphans(scratch);
    return start(install, scratch, configuration, null, folder -> {});
  }

  /**
   * Starts a private node that also accepts TLS connections, on {@link #tlsPort}. TLS clients must
   * present a certificate of {@code authority}.
   *
   * @param authority signs the node's certificate, for {@code localhost}
   * @throws IllegalStateException as {@link #start(List)} does
   */
  public static RabbitNode startWithTls(TestAuthority authority) {
    int port = freePort();
    RabbitInstall install = install();
    Path scratch = scratch();
    OwnedProcesses.killOrphans(scratch);
    List<String> lines =
        List.of(
            TLS_PORT + port,
            "ssl_options.cacertfile = " + RabbitProcess.OWN_FOLDER + "/node-authority.pem",
            "ssl_options.certfile = " + RabbitProcess.OWN_FOLDER + "/node-certificate.pem",
            "ssl_options.keyfile = " + RabbitProcess.OWN_FOLDER + "/node-key.pem",
            "ssl_options.verify = verify_peer",
            "ssl_options.fail_if_no_peer_cert = true");
    return start(
        install,
        scratch,
        lines,
        null,
        folder -> authority.write(authority.issue("localhost"), folder, "node"));
  }

  /**
   * Returns the TLS port of a node that {@link #startWithTls} started.
   *
   * @throws UnsupportedOperationException for other nodes
   */
  public int tlsPort() {
    return local().configuration.stream()
        .filter(line -> line.startsWith(TLS_PORT))
        .findAny()
        .map(line -> Integer.parseInt(line.substring(TLS_PORT.length())))
        .orElseThrow(
            () ->
                new UnsupportedOperationException("the node has no TLS port; use startWithTls()"));
  }

  /**
   * Starts private nodes that form a cluster, with the default configuration.
   *
   * @param count from 2 to 9
   */
  public static List<RabbitNode> startCluster(int count) {
    return startCluster(count, List.of());
  }

  /**
   * Starts private nodes that form a cluster. Waits until all have joined and accept connections.
   * Each node can be stopped, killed and restarted separately, and must be closed. When a node is
   * restarted, a majority of the others should be running.
   *
   * @param count from 2 to 9
   * @param configuration lines for the {@code rabbitmq.conf} of each node
   * @throws IllegalStateException as {@link #start(List)} does
   */
  public static List<RabbitNode> startCluster(int count, List<String> configuration) {
    if (count < 2 || count > 9) {
      throw new IllegalArgumentException("a cluster must have from 2 to 9 nodes, not " + count);
    }
    RabbitInstall install = install();
    Path scratch = scratch();
    OwnedProcesses.killOrphans(scratch);
    ErlangCluster cluster;
    try {
      cluster = new ErlangCluster(install, scratch, count);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    List<RabbitNode> nodes = new ArrayList<>();
    boolean up = false;
    try {
      List<String> lines = new ArrayList<>(configuration);
      for (int i = 0; i < count; i++) {
        RabbitNode node = start(install, scratch, lines, cluster, folder -> {});
        nodes.add(node);
        if (i == 0) {
          // When the other nodes start for the first time, they join the cluster of this node.
          lines.add("cluster_formation.peer_discovery_backend = classic_config");
          lines.add("cluster_formation.classic_config.nodes.1 = " + node.local().name());
        }
      }
      up = true;
      return List.copyOf(nodes);
    } finally {
      if (!up) {
        nodes.forEach(RabbitNode::close);
        cluster.stopPortMapper();
      }
    }
  }

  private static int freePort() {
    try {
      return FreePorts.find(1).get(0);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static RabbitInstall install() {
    RabbitInstall.Found found = find();
    return found.install().orElseThrow(() -> new IllegalStateException(found.whyMissing()));
  }

  static Path scratch() {
    return Path.of(System.getProperty("floatvalve.scratch", "target")).toAbsolutePath();
  }

  private static RabbitNode start(
      RabbitInstall install,
      Path scratch,
      List<String> configuration,
      @Nullable ErlangCluster cluster,
      Consumer<Path> writeFiles) {
    try {
      RabbitProcess local = new RabbitProcess(install, scratch, configuration, cluster);
      writeFiles.accept(local.folder);
      URI uri = URI.create("amqp://guest:guest@127.0.0.1:" + local.port);
      RabbitNode node = new RabbitNode(install.origin(), uri, local);
      OPEN.add(node);
      boolean up = false;
      try {
        node.startAndWait(local);
        up = true;
        return node;
      } finally {
        if (!up) {
          node.killAndDelete();
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Starts a private node with the management plugin, as {@link #start(List)} does. The node
   * updates its statistics every second, instead of every 5 seconds.
   *
   * @throws IllegalStateException as {@link #start(List)} does
   */
  public static RabbitNode startManaged() {
    int port = freePort();
    return start(
        List.of(
            "management.tcp.ip = 127.0.0.1",
            RabbitProcess.MANAGEMENT_PORT + port,
            "management.rates_mode = basic",
            "collect_statistics_interval = 1000",
            "management.sample_retention_policies.global.minute = 1",
            "management.sample_retention_policies.basic.minute = 1",
            "management.sample_retention_policies.detailed.10 = 1"));
  }

  /**
   * Returns the address of the management interface of a node that {@link #startManaged} started.
   *
   * @throws UnsupportedOperationException for other nodes
   */
  public String managementUrl() {
    return local().configuration.stream()
        .filter(line -> line.startsWith(RabbitProcess.MANAGEMENT_PORT))
        .findAny()
        .map(line -> "http://127.0.0.1:" + line.substring(RabbitProcess.MANAGEMENT_PORT.length()))
        .orElseThrow(
            () ->
                new UnsupportedOperationException(
                    "the node has no management plugin; use startManaged()"));
  }

  /**
   * Returns the external broker if its address is configured. Otherwise starts a private node, as
   * {@link #start()} does. Checks only that the broker accepts a connection.
   *
   * @throws IllegalStateException if there is no broker, or it accepts no connection
   */
  public static RabbitNode findOrStart() {
    Optional<String> external = externalAddress();
    if (external.isEmpty()) {
      return start();
    }
    RabbitNode node = of(external.get());
    node.version();
    return node;
  }

  /**
   * Returns an object for an external broker. Does not connect.
   *
   * @param uri for example {@code amqp://user:password@host:port/vhost}
   * @throws IllegalArgumentException if it is not an AMQP URI
   */
  public static RabbitNode of(String uri) {
    URI address = URI.create(uri);
    boolean amqp = "amqp".equals(address.getScheme()) || "amqps".equals(address.getScheme());
    if (!amqp || address.getHost() == null) {
      throw new IllegalArgumentException("not an AMQP URI: " + uri);
    }
    return new RabbitNode(Origin.EXTERNAL, address, null);
  }

  /**
   * Returns the broker that all tests of this JVM share: the external one if its address is
   * configured, otherwise the result of {@link #sharedProcess}. {@link #close} does not stop it.
   *
   * @throws IllegalStateException as {@link #findOrStart} does
   */
  public static RabbitNode shared() {
    return externalAddress().isEmpty() ? sharedProcess() : findOrStart();
  }

  /**
   * Returns the private node that all tests of this JVM share, even if an external broker is
   * configured. The first call starts it. {@link #close} does not stop it: it ends with the JVM.
   *
   * @throws IllegalStateException as {@link #start()} does
   */
  public static RabbitNode sharedProcess() {
    return SHARED.get();
  }

  /**
   * Returns the private node for the tests that are marked with {@link DisruptsBroker}. The first
   * call starts it, and a later call restarts it if a test has stopped it. It ends with the JVM.
   *
   * @throws IllegalStateException as {@link #start()} does
   */
  public static RabbitNode disruptable() {
    return DISRUPTABLE.get();
  }

  /** Returns the address with credentials, such as {@code amqp://guest:guest@127.0.0.1:20123}. */
  public String uri() {
    return address.toString();
  }

  /** Returns the host: 127.0.0.1 for a private node. */
  public String host() {
    return address.getHost();
  }

  /** Returns the port that AMQP clients connect to. It stays the same after a restart. */
  public int port() {
    if (address.getPort() >= 0) {
      return address.getPort();
    }
    return "amqps".equals(address.getScheme()) ? 5671 : 5672;
  }

  /** Returns which installation of RabbitMQ this broker runs. */
  public Origin origin() {
    return origin;
  }

  /**
   * Returns the broker's version, such as {@code 3.10.8}. For an external broker, the first call
   * connects to it.
   *
   * @throws IllegalStateException if the broker accepts no connection
   */
  public String version() {
    String known = version;
    if (known == null) {
      try {
        known = readVersion(Duration.ofSeconds(10));
      } catch (IOException e) {
        throw new IllegalStateException(
            "no AMQP broker answers at "
                + host()
                + ":"
                + port()
                + ", or it rejects the user or password",
            e);
      }
      version = known;
    }
    return known;
  }

  /**
   * Opens a proxy that forwards to this broker. Its frames become part of the test's {@link
   * FailureReport}. The caller must close it.
   */
  public FaultProxy openProxy() throws IOException {
    FaultProxy proxy = FaultProxy.to(host(), port());
    FailureReport.add("frames at port " + proxy.port(), AmqpTap.on(proxy, 100)::events);
    return proxy;
  }

  /** Returns whether the broker's process is running or paused. */
  public boolean isRunning() {
    return local().alive();
  }

  /**
   * Stops the node normally, or kills it if that takes longer than 30 seconds. Waits until its
   * processes have ended, which typically takes 1 to 3 seconds. {@link #restart} starts it again
   * with the same data. Does nothing if it is not running.
   */
  public void stop() {
    RabbitProcess node = local();
    node.resumeIfPaused();
    node.processes.stop(STOP_LIMIT);
  }

  /**
   * Kills the node with SIGKILL, and waits until its processes have ended. Only data that were
   * written to disk survive. RabbitMQ writes the declaration of a queue only after some seconds,
   * even if the queue is durable and has confirmed messages. To keep the queue, call {@link
   * #syncDeclarations} first.
   */
  public void kill() {
    local().processes.kill();
  }

  /**
   * Starts the node again with the same ports and data. If it is running, stops it first. Waits
   * until it accepts connections.
   *
   * @throws IllegalStateException if it does not start within five minutes
   */
  public void restart() {
    stop();
    try {
      startAndWait(local());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Suspends the broker's process with SIGSTOP. The operating system still accepts connections and
   * data for it, but the broker does not answer until {@link #resume}.
   */
  public void pause() {
    local().pause();
  }

  /** Resumes a paused broker. Does nothing if it is not paused. */
  public void resume() {
    local().resumeIfPaused();
  }

  /**
   * Runs {@code rabbitmqctl} on the node and returns what it printed. Takes about 1.5 seconds.
   *
   * @throws IllegalStateException if the command fails or takes longer than a minute. The message
   *     contains its output
   */
  public String ctl(String... arguments) {
    return local().ctl(List.of(arguments));
  }

  /**
   * Evaluates Erlang expressions in the broker. They are separated by commas, and end with a full
   * stop. Much faster than {@link #ctl}.
   *
   * @throws IllegalStateException if the evaluation fails
   */
  public void eval(String expressions) {
    local().eval(expressions);
  }

  /**
   * Calls an Erlang function of the broker, which must return {@code ok}. Much faster than {@link
   * #ctl}.
   *
   * @param arguments passed to the function as binaries
   * @throws IllegalStateException if the call fails
   */
  public void callErlang(String module, String function, String... arguments) {
    String terms =
        Stream.of(arguments)
            .map(each -> "<<\"" + each.replace("\"", "\\\"") + "\">>")
            .collect(Collectors.joining(","));
    local().callErlang(module, function, terms);
  }

  /**
   * Sets the consumer timeout of new channels.
   *
   * @param checkMillis how often a channel looks for overdue messages, before 4.3
   */
  public void setConsumerTimeout(int millis, int checkMillis) {
    eval(
        "application:set_env(rabbit, consumer_timeout, %d), application:set_env(rabbit, channel_tick_interval, %d)."
            .formatted(millis, checkMillis));
    if (timesOutInQueues()) {
      eval(RESTART_LOST_TIMERS);
    }
  }

  /**
   * Raises or clears the memory alarm, which blocks all connections that publish. The alarm changes
   * about a second after this method has returned. A client receives {@code connection.blocked}
   * only after it has published.
   */
  public void setMemoryAlarm(boolean on) {
    local().callErlang("vm_memory_monitor", "set_vm_memory_high_watermark", on ? "0.0001" : "0.4");
  }

  /**
   * Makes the broker write all declarations to disk, so that {@link #kill} does not lose them.
   * Waits until they are written.
   */
  public void syncDeclarations() {
    if (!usesKhepri()) {
      local().callErlang("mnesia", "sync_log", "");
    }
    // Quorum queues are also listed in a separate file. A queue that is missing there has no leader
    // after a restart.
    local().callErlang("lists", "foreach", "fun dets:sync/1, dets:all()");
  }

  /**
   * Returns whether the broker stores declarations in Khepri, which writes them to disk before the
   * broker answers. Older versions use Mnesia.
   */
  boolean usesKhepri() {
    return version().compareTo("4.2") >= 0;
  }

  /**
   * Returns whether the queues enforce the consumer timeout, as from 4.3 on. Then only quorum
   * queues have one. They requeue the overdue messages of each consumer tag, and count no delivery
   * for it.
   */
  public boolean timesOutInQueues() {
    return isAtLeast("4.3");
  }

  /** Compares the broker's version with one such as {@code "4.2"}. */
  public boolean isAtLeast(String lowest) {
    return version().compareTo(lowest) >= 0;
  }

  /** Returns the ids of the node's processes, the broker first. Empty if it is stopped. */
  public List<Long> pids() {
    return local().pids();
  }

  /**
   * Returns the resident memory of the broker's process in bytes.
   *
   * @throws IllegalStateException if it is not running
   * @throws UnsupportedOperationException if this machine has no {@code /proc}
   */
  public long rssBytes() {
    return local().rssBytes();
  }

  /**
   * Returns the folder of the node's data, configuration and logs ({@code log/}). It is deleted by
   * {@link #close}.
   */
  public Path folder() {
    return local().folder;
  }

  /**
   * Kills a private node and deletes its folder. Does not affect an external broker or the shared
   * one.
   */
  @Override
  public void close() {
    if (local == null || shared) {
      return;
    }
    OPEN.remove(this);
    killAndDelete();
  }

  @Override
  public String toString() {
    return "RabbitNode[" + origin + " at " + host() + ":" + port() + "]";
  }

  private static Optional<String> externalAddress() {
    return Optional.ofNullable(System.getenv(RabbitInstall.ADDRESS)).filter(uri -> !uri.isBlank());
  }

  private static RabbitInstall.Found find() {
    return RabbitInstall.find(System.getenv(), System.getProperty("user.name", ""));
  }

  private RabbitProcess local() {
    if (local == null) {
      throw new UnsupportedOperationException(
          "the broker at %s:%s was not started by this test, so it cannot be stopped or inspected"
              .formatted(host(), port()));
    }
    return local;
  }

  private void killAndDelete() {
    if (local != null) {
      local.processes.kill();
      local.deleteFolder();
    }
  }

  private void startAndWait(RabbitProcess node) throws IOException {
    node.launch();
    long deadline = System.nanoTime() + START_LIMIT.toNanos();
    while (true) {
      if (node.serverEndedWithin(100)) {
        throw new IllegalStateException("RabbitMQ ended while starting: " + node.output());
      }
      boolean tls = node.configuration.stream().anyMatch(line -> line.startsWith(TLS_PORT));
      if (RabbitProcess.listens(port())
          && (!tls || RabbitProcess.listens(tlsPort()))) { // the TLS port opens later
        try {
          version = readVersion(Duration.ofSeconds(10));
          node.findBrokerProcess();
          return;
        } catch (IOException e) {
          // RabbitMQ opens the port before it accepts logins, so try again
        }
      }
      if (System.nanoTime() > deadline) {
        throw new IllegalStateException("RabbitMQ did not start in time: " + node.output());
      }
    }
  }

  private String readVersion(Duration limit) throws IOException {
    ConnectionFactory factory = new ConnectionFactory();
    try {
      factory.setUri(address);
    } catch (GeneralSecurityException e) {
      throw new IOException(e);
    }
    factory.setAutomaticRecoveryEnabled(false);
    factory.setConnectionTimeout((int) limit.toMillis());
    factory.setHandshakeTimeout((int) limit.toMillis());
    try (Connection connection = factory.newConnection("floatvalve-testkit")) {
      return String.valueOf(connection.getServerProperties().get("version"));
    } catch (TimeoutException e) {
      throw new IOException(e);
    }
  }

  /** A node that is started when a test first needs it, and then serves all later tests. */
  private static final class Reused {
    private @Nullable RabbitNode node;

    synchronized RabbitNode get() {
      if (node == null) {
        node = start();
        node.shared = true;
      } else if (!node.isRunning()) {
        node.restart();
      }
      return node;
    }
  }
}
