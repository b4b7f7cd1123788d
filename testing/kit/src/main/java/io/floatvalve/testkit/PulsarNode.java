package io.floatvalve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A Pulsar broker for tests: either a private broker with one bookie in a separate JVM, or an
 * external broker, of which only the address is known.
 *
 * <p>A private node has its own ports and folders. It listens on 127.0.0.1 only, and does not
 * affect other brokers. Its folders are in the directory of the system property {@code
 * floatvalve.scratch}, {@code target} by default. It ends with this JVM at the latest, even when
 * this JVM is killed. {@code BrokerMain} lists the settings that differ from Pulsar's defaults, and
 * {@link #sharedProcess} changes one more.
 *
 * <p>Environment variables configure an external broker for {@link #findOrStart} and {@link
 * #shared}. {@code FLOATVALVE_PULSAR} is its service URL, and {@code FLOATVALVE_PULSAR_ADMIN} is
 * the address of its admin API, by default {@code http://HOST:8080}. A private node runs with the
 * jars that floatvalve-testing-pulsar-broker lists. They are not dependencies of this library. They
 * must be in the local Maven repository, or in the one that {@code FLOATVALVE_PULSAR_JARS} names.
 * To download them, run {@code mvn dependency:get
 * -Dartifact=io.floatvalve:floatvalve-testing-pulsar-broker:VERSION}.
 *
 * <p>The methods that need the process of the broker throw {@link UnsupportedOperationException}
 * for an external one. Only the static methods and the simple getters are thread-safe.
 */
public final class PulsarNode implements AutoCloseable {
  /** Whether a broker was started by this class. */
  public enum Origin {
    /** A broker that runs elsewhere. Only its address is known. */
    EXTERNAL,
    /** A private node. */
    PRIVATE
  }

  /**
   * The setting that restores Pulsar's default, with which a busy broker can send a message twice.
   */
  public static final String DEFAULT_DISPATCH =
      "dispatcherDispatchMessagesInSubscriptionThread=true";

  /**
   * The broker's compactor seeks, and by default subscribes again 100 ms later. If a busy broker
   * has not answered the seek by then, the compaction can hang (docs/internals/pulsar.md).
   */
  private static final String LATE_COMPACTOR_RECONNECT =
      "brokerClient_initialBackoffIntervalNanos=" + TimeUnit.SECONDS.toNanos(3);

  /** How many proxies can be open at the same time, unless the caller chooses another number. */
  private static final int PROXIES = 8;

  private static final int SHARED_PROXIES = 64;

  private static final Duration START_LIMIT = Duration.ofMinutes(5);
  private static final Duration STOP_LIMIT = Duration.ofSeconds(20);

  private static final Set<PulsarNode> OPEN = ConcurrentHashMap.newKeySet();

  /** Set by the tests, so that other programs can use this class without Pulsar's client. */
  static volatile Consumer<FaultProxy> onNewProxy = proxy -> {};

  private static final Reused SHARED = new Reused(List.of(LATE_COMPACTOR_RECONNECT));
  private static final Reused DISRUPTABLE = new Reused(List.of());

  static {
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(() -> OPEN.forEach(PulsarNode::killAndDelete), "pulsar-node-exit"));
  }

  private final Origin origin;
  private final URI service;
  private final URI admin;
  private final @Nullable Local local;
  private final PulsarRest rest;
  private volatile boolean shared;

  private PulsarNode(Origin origin, URI service, URI admin, @Nullable Local local) {
    this.origin = origin;
    this.service = service;
    this.admin = admin;
    this.local = local;
    this.rest = new PulsarRest(admin.toString());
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
    PulsarInstall.Found found = PulsarInstall.find();
    return found.install().isPresent() ? Optional.empty() : Optional.of(found.whyMissing());
  }

  /** Starts a private node with the default settings of this class. */
  public static PulsarNode start() {
    return start(List.of());
  }

  /**
   * Starts a private node. Waits until clients can connect, which typically takes 5 seconds.
   *
   * @param configuration settings of the broker that differ from the defaults, such as {@code
   *     allowAutoTopicCreation=false}
   * @throws IllegalStateException if jars of the broker are missing (see {@link #whyCannotStart}),
   *     or the node does not start within five minutes. Then the message contains the end of its
   *     log
   */
  public static PulsarNode start(List<String> configuration) {
    return start(configuration, List.of());
  }

  /**
   * Starts a private node as {@link #start(List)} does, with additional JVM options. With the
   * default options, the broker starts quickly but is slow. Do not measure performance with them.
   *
   * @param configuration settings of the broker that differ from the defaults
   * @param jvmOptions override the default options, for example {@code -Xmx1g} or {@code
   *     -XX:TieredStopAtLevel=4}. To choose another garbage collector, first switch off the default
   *     with {@code -XX:-UseSerialGC}
   * @throws IllegalStateException as {@link #start(List)} does
   */
  public static PulsarNode start(List<String> configuration, List<String> jvmOptions) {
    return startWithProxies(PROXIES, configuration, jvmOptions);
  }

  /** Like {@link #start(List, List)}, for this many {@link #openProxy proxies} at a time. */
  public static PulsarNode startWithProxies(
      int proxies, List<String> configuration, List<String> jvmOptions) {
    return start(proxies, configuration, jvmOptions, RabbitNode.scratch());
  }

  /** Like {@link #start(List, List)}, with the files of the node in an absolute folder. */
  public static PulsarNode start(
      List<String> configuration, List<String> jvmOptions, Path scratch) {
    return start(PROXIES, configuration, jvmOptions, scratch);
  }

  private static PulsarNode start(
      int proxies, List<String> configuration, List<String> jvmOptions, Path scratch) {
    PulsarInstall install = install();
    OwnedProcesses.killOrphans(scratch);
    try {
      return start(new Local(install, scratch, proxies, configuration, jvmOptions));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Starts a private node that also accepts TLS connections, at {@link #tlsServiceUrl}. TLS clients
   * must present a certificate of {@code authority}.
   *
   * @param authority signs the node's certificate, for {@code localhost}
   * @param proxies the proxies that forward to this node. Clients of the first proxy must set the
   *     {@code listenerName} to {@code tls0}, those of the second to {@code tls1}, and so on
   * @param configuration settings of the broker that differ from the defaults
   * @throws IllegalStateException as {@link #start(List)} does
   */
  public static PulsarNode startWithTls(
      TestAuthority authority, List<TlsProxy> proxies, List<String> configuration) {
    PulsarInstall install = install();
    Path scratch = RabbitNode.scratch();
    OwnedProcesses.killOrphans(scratch);
    try {
      Local local = new Local(install, scratch, PROXIES, List.of(), List.of());
      local.enableTls(authority, FreePorts.find(1).get(0), proxies);
      local.commandLine.addAll(configuration);
      PulsarNode node = start(local);
      proxies.forEach(proxy -> proxy.setBrokerAddress(node.host(), node.port()));
      return node;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Starts Pulsar's own proxy in front of this broker, in a separate JVM. The result has the
   * service URL and the process of the proxy, and the admin API of this broker. The caller must
   * close it.
   *
   * @throws IllegalStateException as {@link #start(List)} does
   */
  public PulsarNode startPulsarProxy() {
    try {
      Local proxy =
          new Local(
              PulsarInstall.ofProxy(),
              RabbitNode.scratch(),
              0,
              PulsarInstall.PROXY_MAIN,
              List.of());
      proxy.commandLine.addAll(List.of(Integer.toString(proxy.port), serviceUrl()));
      return start(proxy, admin);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static PulsarInstall install() {
    PulsarInstall.Found found = PulsarInstall.find();
    return found.install().orElseThrow(() -> new IllegalStateException(found.whyMissing()));
  }

  private static PulsarNode start(Local local) {
    return start(local, URI.create("http://127.0.0.1:" + local.adminPort));
  }

  private static PulsarNode start(Local local, URI admin) {
    try {
      URI service = URI.create("pulsar://127.0.0.1:" + local.port);
      PulsarNode node = new PulsarNode(Origin.PRIVATE, service, admin, local);
      OPEN.add(node);
      boolean up = false;
      try {
        local.startAndWait();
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
   * Returns the external broker if its address is configured. Otherwise starts a private node, as
   * {@link #start()} does. Does not connect to an external broker.
   *
   * @throws IllegalStateException if there is no broker
   */
  public static PulsarNode findOrStart() {
    Optional<String> external = externalAddress();
    return external.isPresent()
        ? of(external.get(), System.getenv(PulsarInstall.ADMIN_ADDRESS))
        : start();
  }

  /**
   * Returns an object for an external broker. Does not connect.
   *
   * @param serviceUrl for example {@code pulsar://host:port}
   * @param adminUrl for example {@code http://host:port}; null for port 8080 of the same host
   * @throws IllegalArgumentException if {@code serviceUrl} is not a service URL
   */
  public static PulsarNode of(String serviceUrl, @Nullable String adminUrl) {
    URI service = URI.create(serviceUrl);
    boolean pulsar =
        "pulsar".equals(service.getScheme()) || "pulsar+ssl".equals(service.getScheme());
    if (!pulsar || service.getHost() == null) {
      throw new IllegalArgumentException("not a Pulsar service URL: " + serviceUrl);
    }
    boolean noAdmin = adminUrl == null || adminUrl.isBlank();
    URI admin = URI.create(noAdmin ? "http://" + service.getHost() + ":8080" : adminUrl);
    return new PulsarNode(Origin.EXTERNAL, service, admin, null);
  }

  /**
   * Returns the broker that all tests of this JVM share: the external one if its address is
   * configured, otherwise the result of {@link #sharedProcess}. {@link #close} does not stop it.
   *
   * @throws IllegalStateException as {@link #findOrStart} does
   */
  public static PulsarNode shared() {
    return externalAddress().isEmpty() ? sharedProcess() : findOrStart();
  }

  /**
   * Returns the private node that all tests of this JVM share, even if an external broker is
   * configured. The first call starts it. {@link #close} does not stop it: it ends with the JVM.
   * Its compactor waits 3 seconds after its seek, so that a compaction does not hang.
   *
   * @throws IllegalStateException as {@link #start()} does
   */
  public static PulsarNode sharedProcess() {
    return SHARED.get();
  }

  /**
   * Returns the private node for the tests that are marked with {@link DisruptsBroker}. The first
   * call starts it, and a later call restarts it if a test has stopped it. It ends with the JVM.
   *
   * @throws IllegalStateException as {@link #start()} does
   */
  public static PulsarNode disruptable() {
    return DISRUPTABLE.get();
  }

  /** Returns the address that clients connect to, such as {@code pulsar://127.0.0.1:20123}. */
  public String serviceUrl() {
    return service.toString();
  }

  /**
   * Returns the TLS address of a node that {@link #startWithTls} started, such as {@code
   * pulsar+ssl://localhost:20125}.
   *
   * @throws UnsupportedOperationException for other nodes
   */
  public String tlsServiceUrl() {
    int port = local().tlsPort;
    if (port == 0) {
      throw new UnsupportedOperationException("the node has no TLS port; use startWithTls()");
    }
    return "pulsar+ssl://localhost:" + port;
  }

  /** Returns the address of the admin API, such as {@code http://127.0.0.1:20124}. */
  public String adminUrl() {
    return admin.toString();
  }

  /** Returns the host: 127.0.0.1 for a private node. */
  public String host() {
    return service.getHost();
  }

  /** Returns the port that clients connect to. It stays the same after a restart. */
  public int port() {
    if (service.getPort() >= 0) {
      return service.getPort();
    }
    return "pulsar+ssl".equals(service.getScheme()) ? 6651 : 6650;
  }

  /** Returns a client for the admin API of the broker. It can manage topics and set limits. */
  public PulsarRest rest() {
    return rest;
  }

  /** Returns whether this class has started the broker. */
  public Origin origin() {
    return origin;
  }

  /**
   * Opens a proxy that forwards to this broker. Its clients must set the {@link #listenerName}. In
   * a test, its frames become part of the {@link FailureReport}. The caller must close it.
   *
   * @throws IllegalStateException if too many proxies are open
   */
  public FaultProxy openProxy() {
    Queue<Integer> free = local().freeProxyPorts;
    Integer port = free.poll();
    if (port == null) {
      throw new IllegalStateException("all ports for proxies are in use; see startWithProxies()");
    }
    try {
      FaultProxy proxy = FaultProxy.onPort(port(), port, () -> free.add(port));
      onNewProxy.accept(proxy);
      return proxy;
    } catch (IOException e) {
      throw new IllegalStateException("cannot listen on port " + port, e);
    }
  }

  /**
   * Returns the {@code listenerName} for the clients of the proxy with this port. Without it, the
   * broker would answer the first topic lookup with its own address, and the client would no longer
   * use the proxy.
   */
  public static String listenerName(int proxyPort) {
    return "proxy" + proxyPort;
  }

  /** Returns whether the broker's process is running or paused. */
  public boolean isRunning() {
    return local().alive();
  }

  /**
   * Stops the node normally, or kills it if that takes longer than 20 seconds. Waits until its
   * process has ended, which typically takes a second. {@link #restart} starts it again with the
   * same data. Does nothing if it is not running.
   */
  public void stop() {
    local().stop();
  }

  /**
   * Kills the process of the broker and its bookie with SIGKILL, and waits until it has ended. All
   * confirmed messages survive, but the latest acknowledgements can be lost.
   */
  public void kill() {
    local().processes.kill();
  }

  /**
   * Starts the node again with the same ports and data. If it is running, stops it first. Waits
   * until clients can connect.
   *
   * @throws IllegalStateException if it does not start within five minutes
   */
  public void restart() {
    stop();
    try {
      local().startAndWait();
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
    local().resume();
  }

  /**
   * Returns the id of the broker's process.
   *
   * @throws IllegalStateException if it is not running
   */
  public long pid() {
    return local().runningProcess().pid();
  }

  /**
   * Returns the folder of the node's data and its log, {@code broker.log}. It is deleted by {@link
   * #close}.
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
    return "PulsarNode[" + origin + " at " + host() + ":" + port() + "]";
  }

  private static Optional<String> externalAddress() {
    return Optional.ofNullable(System.getenv(PulsarInstall.ADDRESS)).filter(url -> !url.isBlank());
  }

  private Local local() {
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

  /** A node that is started when a test first needs it, and then serves all later tests. */
  private static final class Reused {
    private final List<String> configuration;
    private @Nullable PulsarNode node;

    Reused(List<String> configuration) {
      this.configuration = configuration;
    }

    synchronized PulsarNode get() {
      if (node == null) {
        node = startWithProxies(SHARED_PROXIES, configuration, List.of());
        node.shared = true;
      } else if (!node.isRunning()) {
        node.restart();
      }
      return node;
    }
  }

  /** The files and the process of a private node. */
  private static final class Local {
    /*
     * These options make the broker start quickly. The heap is small, only the first JIT compiler
     * is used, and classes are not verified, which would take a third of the time. Native libraries
     * are unpacked into the node's folder, so that a killed node leaves no files elsewhere.
     */
    private static final List<String> JVM_OPTIONS =
        List.of(
            "-Xmx384m",
            "-XX:MaxDirectMemorySize=256m",
            // Without DEFAULT_DISPATCH, each read from the cache starts the next one recursively,
            // until the consumer has no permits. A stack overflow leaves some messages unsent.
            "-Xss16m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-XX:+IgnoreUnrecognizedVMOptions",
            "-XX:+UseTransparentHugePages",
            "-XX:MetaspaceSize=256m",
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:-BytecodeVerificationRemote",
            "-Xshare:auto",
            "-Djava.net.preferIPv4Stack=true",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-Dorg.slf4j.simpleLogger.showDateTime=true",
            "--add-opens=java.base/jdk.internal.platform=ALL-UNNAMED",
            "--add-opens=java.management/sun.management=ALL-UNNAMED");

    final int port;
    final int adminPort;
    final int bookiePort;
    final Queue<Integer> freeProxyPorts;
    final Path folder;
    final OwnedProcesses processes;
    private final List<String> commandLine = new ArrayList<>();
    private @Nullable Process broker;
    private boolean paused;
    private int tlsPort;

    private Local(
        PulsarInstall install, Path scratch, int proxies, String mainClass, List<String> jvmOptions)
        throws IOException {
      folder = Files.createDirectories(scratch.resolve("pulsar-" + UUID.randomUUID()));
      processes = new OwnedProcesses(scratch, folder);
      List<Integer> ports = FreePorts.find(3);
      port = ports.get(0);
      adminPort = ports.get(1);
      bookiePort = ports.get(2);
      freeProxyPorts = new ConcurrentLinkedQueue<>(FreePorts.find(proxies));
      Path unpacked = Files.createDirectories(folder.resolve("unpacked"));

      ChildJvm jvm =
          new ChildJvm(mainClass)
              .options(JVM_OPTIONS.toArray(String[]::new))
              .options(jvmOptions.toArray(String[]::new))
              .options("-Djava.io.tmpdir=" + unpacked)
              .classPath(install.classPath(mainClass, folder.resolve("classes")));
      commandLine.addAll(jvm.builder().command());
      commandLine.set(0, System.getenv().getOrDefault(PulsarInstall.JAVA, commandLine.get(0)));
    }

    /** Prepares a broker. */
    Local(
        PulsarInstall install,
        Path scratch,
        int proxies,
        List<String> configuration,
        List<String> jvmOptions)
        throws IOException {
      this(install, scratch, proxies, PulsarInstall.MAIN, jvmOptions);
      commandLine.add(folder.resolve("data").toString());
      commandLine.add(Integer.toString(port));
      commandLine.add(Integer.toString(adminPort));
      commandLine.add(Integer.toString(bookiePort));
      commandLine.add("internalListenerName=internal");
      commandLine.add(advertisedListeners());
      commandLine.addAll(configuration);
    }

    private String advertisedListeners() {
      StringBuilder listeners = new StringBuilder("advertisedListeners=");
      listeners.append("internal:pulsar://127.0.0.1:").append(port);
      for (int each : freeProxyPorts) {
        listeners
            .append(',')
            .append(listenerName(each))
            .append(":pulsar://127.0.0.1:")
            .append(each);
      }
      return listeners.toString();
    }

    void enableTls(TestAuthority authority, int tlsPort, List<TlsProxy> proxies) {
      this.tlsPort = tlsPort;
      authority.write(authority.issue("localhost"), folder, "node");
      StringBuilder listeners = new StringBuilder(advertisedListeners());
      listeners.append(",internal:pulsar+ssl://localhost:").append(tlsPort);
      for (int i = 0; i < proxies.size(); i++) {
        listeners.append(",tls").append(i).append(":pulsar+ssl://localhost:");
        listeners.append(proxies.get(i).port());
      }
      commandLine.add(listeners.toString());
      commandLine.add("brokerServicePortTls=" + tlsPort);
      commandLine.add("tlsCertificateFilePath=" + folder.resolve("node-certificate.pem"));
      commandLine.add("tlsKeyFilePath=" + folder.resolve("node-key.pem"));
      commandLine.add("tlsTrustCertsFilePath=" + folder.resolve("node-authority.pem"));
      commandLine.add("tlsRequireTrustedClientCertOnConnect=true");
    }

    void startAndWait() throws IOException {
      paused = false;
      Process started =
          new ProcessBuilder(commandLine)
              .redirectError(ProcessBuilder.Redirect.appendTo(log().toFile()))
              .start();
      broker = started;
      processes.add(started.toHandle());
      processes.setMain(started.toHandle());
      CompletableFuture<Boolean> ready = new CompletableFuture<>();
      Thread reader = new Thread(() -> readOutput(started, ready), "pulsar-node-output");
      reader.setDaemon(true);
      reader.start();
      try {
        if (!ready.get(START_LIMIT.toMillis(), TimeUnit.MILLISECONDS)) {
          throw new IllegalStateException("Pulsar ended while starting: " + endOfLog());
        }
      } catch (TimeoutException e) {
        throw new IllegalStateException("Pulsar did not start in time: " + endOfLog(), e);
      } catch (ExecutionException e) {
        throw new IllegalStateException("The output of Pulsar cannot be read: " + endOfLog(), e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IllegalStateException("interrupted while Pulsar was starting", e);
      }
    }

    /** Reads all output, so that the broker never blocks while it writes. */
    private static void readOutput(Process broker, CompletableFuture<Boolean> ready) {
      try (BufferedReader lines = broker.inputReader(UTF_8)) {
        for (String line; (line = lines.readLine()) != null; ) {
          if (line.startsWith("READY ")) {
            ready.complete(true);
          }
        }
        ready.complete(false);
      } catch (IOException e) {
        ready.completeExceptionally(e);
      }
    }

    boolean alive() {
      return broker != null && broker.isAlive();
    }

    Process runningProcess() {
      Process process = broker;
      if (process == null || !process.isAlive()) {
        throw new IllegalStateException("the node on port " + port + " is not running");
      }
      return process;
    }

    /** Closes the standard input of the broker's process, which ends the broker normally. */
    void stop() {
      Process process = broker;
      if (process != null && process.isAlive()) {
        resume();
        try {
          process.getOutputStream().close();
          process.waitFor(STOP_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      }
      processes.kill();
    }

    void resume() {
      if (paused && alive()) {
        ChildProcesses.signal("CONT", runningProcess().pid());
      }
      paused = false;
    }

    void pause() {
      ChildProcesses.suspend(runningProcess().pid());
      paused = true;
    }

    private Path log() {
      return folder.resolve("broker.log");
    }

    private String endOfLog() {
      try {
        List<String> lines = Files.readAllLines(log());
        return String.join("\n", lines.subList(Math.max(0, lines.size() - 40), lines.size()));
      } catch (IOException e) {
        return log() + ": " + e;
      }
    }

    void deleteFolder() {
      processes.deleteFile();
      try (Stream<Path> files = Files.walk(folder)) {
        files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
      } catch (IOException | UncheckedIOException e) {
        // Files that cannot be deleted stay in the build folder.
      }
    }
  }
}
