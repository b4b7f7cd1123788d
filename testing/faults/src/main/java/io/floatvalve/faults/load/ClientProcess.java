package io.floatvalve.faults.load;

import io.floatvalve.Event;
import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The process that publishes and handles the messages of a {@link ProcessEpisode}. If it is killed,
 * the test starts another process, which continues with the remaining messages. Each line of the
 * standard input is the name of a {@link Resource} that the process must exhaust.
 */
final class ClientProcess {
  /** The exit code if the process has found an error of the SDK, such as a lost message. */
  static final int VIOLATION = 10;

  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final int QUIET_MILLIS = 3_000; // longer than a retry takes
  private static final long CHECK_MILLIS = 300;

  private ClientProcess() {}

  /**
   * Runs until every message was published and handled.
   *
   * @param args the address of the broker, the path of the file for {@link SavedTimeline}, the
   *     start time of the first process, the seed, the number of messages, and the milliseconds in
   *     which to publish them
   */
  public static void main(String[] args) {
    try {
      System.exit(run(args) ? 0 : VIOLATION);
    } catch (Throwable e) { // the test starts another process
      e.printStackTrace();
      System.exit(1);
    }
  }

  private static boolean run(String... args) throws Exception {
    loadClasses();
    long seed = Long.parseLong(args[3]);
    int messages = Integer.parseInt(args[4]);
    EpisodeSettings settings = EpisodeSettings.random(new Random(seed));
    MessagePlan plan = new MessagePlan(seed, messages, settings);
    SavedTimeline timeline =
        SavedTimeline.open(
            Path.of(args[1]), Long.parseLong(args[2]), messages, settings, new Ledger());
    if (timeline.ledger.total(Ledger.PUBLISHED) > 0) {
      timeline.recordProcessEnd();
    }
    Duration time = Duration.ofMillis(Long.parseLong(args[5]));
    Publishing publishing = new Publishing(settings, plan, timeline, messages, time, () -> false);
    new Thread(ClientProcess::exhaustResources, "commands").start();

    Messaging messaging = connect(args[0], event -> recordConnection(event, timeline));
    List<String> violations = new ArrayList<>();
    try (Handlers handlers = new Handlers(settings, plan, timeline)) {
      handlers.start(messaging);
      publishing.start(messaging);
      publishing.await(time.plus(TIMEOUT));
      if (!publishing.flush(TIMEOUT)) {
        violations.add("flush() did not finish in time");
      }
      if (!awaitHandlers(timeline)) {
        violations.add("no handler was called for a minute: " + messaging.explain());
      }
      boolean forgotten = timeline.isMarked(Timeline.Mark.FORGOTTEN);
      if (!messaging.close(TIMEOUT) && !forgotten) {
        violations.add("close() did not finish in time");
      }
    }
    violations.forEach(each -> System.out.println("VIOLATION: " + each));
    return violations.isEmpty();
  }

  /**
   * Loads the classes of Floatvalve, and opens the jars of all libraries. The JVM cannot do this
   * later, when the process has no file descriptors left.
   */
  private static void loadClasses() throws IOException {
    ClassLoader loader = ClientProcess.class.getClassLoader();
    for (URL folder : Collections.list(loader.getResources("io/floatvalve"))) {
      if (!folder.getProtocol().equals("file")) {
        continue;
      }
      Path root = Path.of(URI.create(folder.toString())).resolve("../..").normalize();
      try (Stream<Path> files = Files.walk(root)) {
        for (Path each : files.filter(file -> file.toString().endsWith(".class")).toList()) {
          String name = root.relativize(each).toString().replace('/', '.');
          try {
            Class.forName(name.substring(0, name.lastIndexOf('.')), false, loader);
          } catch (ClassNotFoundException | LinkageError e) {
            // The class needs an optional library, which is missing.
          }
        }
      }
    }
  }

  private static Messaging connect(String address, Consumer<Event> listener) {
    return address.startsWith("pulsar:")
        ? PulsarBroker.through(address).onEvent(listener).build()
        : RabbitMessaging.builder().uri(address).onEvent(listener).build();
  }

  private static void recordConnection(Event event, Timeline timeline) {
    if (event.type() == Event.Type.CONNECTED) {
      timeline.recordReconnect();
    }
  }

  /**
   * Waits until all messages are finished. Returns false if no handler was called for a minute.
   * Counts checks instead of comparing times, because the process may have been paused.
   */
  private static boolean awaitHandlers(Timeline timeline) throws InterruptedException {
    int quietChecks = 0;
    while (timeline.quietMillis() < QUIET_MILLIS || !timeline.isComplete()) {
      quietChecks = timeline.quietMillis() < QUIET_MILLIS ? 0 : quietChecks + 1;
      if (quietChecks * CHECK_MILLIS > TIMEOUT.toMillis()) {
        return false;
      }
      Thread.sleep(CHECK_MILLIS);
    }
    return true;
  }

  /**
   * Reads the names of resources from the standard input, and exhausts each of them. The end of the
   * standard input means that the test has ended, so this method then ends the process.
   */
  private static void exhaustResources() {
    try (BufferedReader commands =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      for (String each; (each = commands.readLine()) != null; ) {
        Resource.valueOf(each).exhaust();
      }
    } catch (IOException | InterruptedException e) {
      System.out.println("cannot read the next resource to exhaust: " + e);
    }
    Runtime.getRuntime().halt(VIOLATION);
  }
}
