package io.floatvalve.testkit;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The files and operating system processes of a private {@link RabbitNode}. */
final class RabbitProcess {
  static final String OWN_FOLDER = "{folder}";
  static final String MANAGEMENT_PORT = "management.tcp.port = ";
  private static final Duration CTL_LIMIT = Duration.ofMinutes(5);

  final int port;
  final Path folder;
  final OwnedProcesses processes;
  private final RabbitInstall install;
  private final Map<String, String> settings;
  final List<String> configuration;
  private @Nullable Process server;
  private @Nullable ProcessHandle beam;
  private final @Nullable ErlangCluster cluster;
  private boolean paused;

  RabbitProcess(
      RabbitInstall install,
      Path scratch,
      List<String> configuration,
      @Nullable ErlangCluster cluster)
      throws IOException {
    this.install = install;
    this.configuration = List.copyOf(configuration);
    this.cluster = cluster;
    folder = install.newFolder(scratch);
    processes = new OwnedProcesses(scratch, folder);
    List<Integer> ports = FreePorts.find(3);
    port = ports.get(0);
    List<String> lines = new ArrayList<>();
    lines.add("listeners.tcp.1 = 127.0.0.1:" + port);
    lines.add("log.console = false");
    lines.add("disk_free_limit.absolute = 50MB");
    String own = install.toProgramPath(folder);
    configuration.forEach(line -> lines.add(line.replace(OWN_FOLDER, own)));
    Files.write(folder.resolve("rabbitmq.conf"), lines);
    boolean managed = configuration.stream().anyMatch(l -> l.startsWith(MANAGEMENT_PORT));
    Files.writeString(
        folder.resolve("enabled_plugins"), managed ? "[rabbitmq_management].\n" : "[].\n");
    Files.writeString(folder.resolve("env.conf"), "");
    if (cluster != null) {
      cluster.writeCookie(folder);
    }
    String seen = install.toProgramPath(folder);
    Map<String, String> map = new LinkedHashMap<>();
    map.put("HOME", seen);
    map.put("LANG", "C.UTF-8");
    map.put("LC_ALL", "C.UTF-8");
    map.put("RABBITMQ_NODENAME", name());
    map.put("RABBITMQ_NODE_PORT", Integer.toString(port));
    map.put("RABBITMQ_DIST_PORT", Integer.toString(ports.get(1)));
    map.put("RABBITMQ_MNESIA_BASE", seen + "/data");
    map.put("RABBITMQ_LOG_BASE", seen + "/log");
    map.put("RABBITMQ_PID_FILE", seen + "/pid");
    map.put("RABBITMQ_ENABLED_PLUGINS_FILE", seen + "/enabled_plugins");
    map.put("RABBITMQ_CONFIG_FILE", seen + "/rabbitmq.conf");
    map.put("RABBITMQ_CONF_ENV_FILE", seen + "/env.conf");
    map.put("ERL_EPMD_PORT", Integer.toString(cluster == null ? ports.get(2) : cluster.epmdPort));
    map.put("ERL_EPMD_ADDRESS", "127.0.0.1");
    map.put("ERL_CRASH_DUMP", seen + "/erl_crash.dump");
    map.put("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "-kernel inet_dist_use_interface {127,0,0,1}");
    settings = Map.copyOf(map);
  }

  /*
   * Starts Erlang's port mapper (epmd) and the broker. If the broker started the port mapper
   * itself, it would be a daemon with an unknown process id, and nobody could end it.
   */
  void launch() throws IOException {
    paused = false;
    beam = null;
    if (cluster == null) {
      Process epmd = run("epmd.out", List.of("epmd"));
      processes.add(epmd.toHandle());
    }
    server = run("server.out", List.of(install.bin() + "/rabbitmq-server"));
    processes.add(server.toHandle());
  }

  /** Returns the Erlang name of the node, such as {@code floatvalve20123@localhost}. */
  String name() {
    return "floatvalve" + port + "@localhost";
  }

  void findBrokerProcess() {
    Process started = server;
    if (started == null) {
      throw new IllegalStateException("RabbitMQ has not been started");
    }
    Optional<ProcessHandle> found =
        Stream.concat(Stream.of(started.toHandle()), started.descendants())
            .filter(p -> p.info().command().orElse("").endsWith("beam.smp"))
            .findFirst();
    ProcessHandle broker =
        found.orElseThrow(
            () -> new IllegalStateException("rabbitmq-server has started no process beam.smp"));
    beam = broker;
    broker.descendants().forEach(processes::add);
    processes.add(broker);
    processes.setMain(broker);
  }

  private Process run(String output, List<String> commandLine) throws IOException {
    return install
        .command(settings, commandLine)
        .redirectErrorStream(true)
        .redirectOutput(folder.resolve(output).toFile())
        .start();
  }

  boolean serverEndedWithin(long millis) {
    Process started = server;
    if (started == null) {
      return true;
    }
    try {
      return started.waitFor(millis, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while RabbitMQ was starting", e);
    }
  }

  static boolean listens(int port) {
    try (Socket socket = new Socket()) {
      socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 1_000);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  boolean alive() {
    return beam != null && beam.isAlive();
  }

  private ProcessHandle runningProcess() {
    ProcessHandle broker = beam;
    if (broker == null || !broker.isAlive()) {
      throw new IllegalStateException("the node on port " + port + " is not running");
    }
    return broker;
  }

  void resumeIfPaused() {
    if (paused && alive()) {
      ChildProcesses.signal("CONT", runningProcess().pid());
    }
    paused = false;
  }

  void pause() {
    ChildProcesses.suspend(runningProcess().pid());
    paused = true;
  }

  void callErlang(String module, String function, String arguments) {
    eval("ok = " + module + ":" + function + "(" + arguments + ").");
  }

  /**
   * Uses {@code erl_call}, which takes milliseconds, or {@code rabbitmqctl} if Erlang was installed
   * without it.
   */
  void eval(String expressions) {
    runningProcess();
    String call = expressions.strip().replaceFirst("[.]$", ", ok.");
    try {
      Path output = Files.createTempFile(folder, "call", ".out");
      Process process =
          run(output.getFileName().toString(), List.of("erl_call", "-name", name(), "-e"));
      try (OutputStream input = process.getOutputStream()) {
        input.write((call + "\n").getBytes(StandardCharsets.UTF_8));
      }
      boolean ended = process.waitFor(CTL_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
      process.destroyForcibly();
      boolean done = ended && Files.readString(output).equals("{ok, ok}");
      Files.delete(output);
      if (done) {
        return;
      }
    } catch (IOException e) {
      // This installation of Erlang has no erl_call, so rabbitmqctl calls the function instead.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted in erl_call " + call, e);
    }
    ctl(List.of("eval", call));
  }

  String ctl(List<String> arguments) {
    runningProcess();
    List<String> line = new ArrayList<>();
    line.add(install.bin() + "/rabbitmqctl");
    line.add("-q");
    line.addAll(arguments);
    try {
      Path output = Files.createTempFile(folder, "ctl", ".out");
      Process process = run(output.getFileName().toString(), line);
      boolean ended = process.waitFor(CTL_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
      if (!ended) {
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        process.destroyForcibly();
      }
      String text = Files.readString(output);
      Files.delete(output);
      if (!ended || process.exitValue() != 0) {
        throw new IllegalStateException(
            "rabbitmqctl " + arguments + (ended ? " failed: " : " took too long: ") + text);
      }
      return text;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while waiting for rabbitmqctl " + arguments, e);
    }
  }

  List<Long> pids() {
    if (!alive()) {
      return List.of();
    }
    List<Long> pids = new ArrayList<>();
    pids.add(runningProcess().pid());
    processes.alive().map(ProcessHandle::pid).filter(p -> !pids.contains(p)).forEach(pids::add);
    return List.copyOf(pids);
  }

  long rssBytes() {
    Path status = Path.of("/proc", Long.toString(runningProcess().pid()), "status");
    if (!Files.exists(status)) {
      throw new UnsupportedOperationException("no /proc on this machine");
    }
    try (Stream<String> lines = Files.lines(status)) {
      return lines
          .filter(line -> line.startsWith("VmRSS:"))
          .mapToLong(line -> 1024 * Long.parseLong(line.replaceAll("\\D", "")))
          .findFirst()
          .orElseThrow(() -> new IllegalStateException("no line with VmRSS in " + status));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  String output() {
    StringBuilder text = new StringBuilder();
    for (Path file : List.of(folder.resolve("server.out"), folder.resolve("epmd.out"))) {
      if (!Files.exists(file)) {
        continue;
      }
      try {
        text.append(Files.readString(file));
      } catch (IOException e) {
        text.append(file).append(": ").append(e);
      }
    }
    return text.toString();
  }

  void deleteFolder() {
    processes.deleteFile();
    if (cluster != null) {
      cluster.nodeClosed();
    }
    deleteAll(folder);
  }

  static void deleteAll(Path folder) {
    try (Stream<Path> files = Files.walk(folder)) {
      files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
    } catch (IOException | UncheckedIOException e) {
      // Files that cannot be deleted stay in the build folder.
    }
  }
}
