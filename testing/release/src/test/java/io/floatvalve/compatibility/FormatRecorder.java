package io.floatvalve.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.compatibility.PlainClient.Destination;
import io.floatvalve.compatibility.PlainClient.Stored;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import tools.jackson.databind.json.JsonMapper;

/**
 * The program behind {@code testing/release/record-format}. It lets a release write on brokers of
 * its own, and saves what plain clients then find there. It never replaces a recording.
 *
 * @param jars the folder with the jars of the release
 * @param command the class path of its command {@code floatvalve}
 * @param work a folder for temporary files
 */
public record FormatRecorder(int format, Path jars, String command, Path work) {
  /** The arguments are the components of this record. */
  public static void main(String[] args) throws Exception {
    FormatRecorder recorder =
        new FormatRecorder(Integer.parseInt(args[0]), Path.of(args[1]), args[2], Path.of(args[3]));
    try (RabbitNode rabbit = RabbitNode.start();
        PulsarNode pulsar = PulsarNode.start()) {
      recorder.recordOn(rabbit, pulsar);
    }
  }

  /** The stories mostly wait, so several run side by side. */
  void recordOn(RabbitNode rabbit, PulsarNode pulsar) throws Exception {
    Files.createDirectories(Recording.folderOf(format));
    List<Callable<Path>> parts = new ArrayList<>();
    for (Recording.Name name : Recording.namesIn(format, Story.values())) {
      if (Files.exists(name.file())) {
        continue;
      }
      parts.add(
          () -> {
            try (PlainClient plain =
                name.storage() == Storage.TOPIC
                    ? new PlainPulsar(pulsar)
                    : new PlainRabbit(rabbit)) {
              return recordStory(name, plain);
            }
          });
    }
    for (LogStory story : LogStory.allIn(format).toList()) {
      if (!Files.exists(Recording.logsOf(format, story))) {
        String uri = story.storage() == Storage.TOPIC ? pulsar.serviceUrl() : rabbit.uri();
        parts.add(() -> recordLogs(story, uri));
      }
    }
    for (OutboxRecording tables : OutboxRecording.allIn(format).toList()) {
      if (!Files.exists(tables.rows())) {
        String uri = tables.storage() == Storage.TOPIC ? pulsar.serviceUrl() : rabbit.uri();
        parts.add(() -> recordRows(tables, uri));
      }
    }
    for (String name : OutboxRecording.SCRIPTS) {
      if (OutboxRecording.allIn(format).findAny().isPresent()
          && !Files.exists(OutboxRecording.script(format, name))) {
        parts.add(() -> recordScript(name));
      }
    }
    ExecutorService threads = Executors.newFixedThreadPool(4);
    try {
      for (Future<Path> part : threads.invokeAll(parts)) {
        System.out.println("Recorded " + part.get());
      }
    } finally {
      threads.shutdown();
    }
  }

  private Path recordStory(Recording.Name name, PlainClient plain) throws Exception {
    String source = "orders-" + UUID.randomUUID();
    if (name.story().isRollback()) {
      Recording newer =
          Recording.read(new Recording.Name(11, Story.MAX_OUTAGE, name.storage()), source);
      newer.createDestinations(plain);
      newer.putAsOf(newer.timeWhenAllAreDue(), plain);
    }
    Path folder =
        run(StoryWriter.class, name.story().name(), name.storage().name(), plain.uri(), source);
    if (name.hasFileOfDeadLetters()) {
      recordFileOfDeadLetters(name, plain.uri(), source, folder);
    }
    Expected[] expected =
        JsonMapper.shared().readValue(folder.resolve(StoryWriter.EXPECTED_FILE), Expected[].class);
    List<Destination> destinations = plain.describe(source);
    List<Stored> stored = new ArrayList<>();
    for (Destination each : destinations) {
      stored.addAll(plain.take(each.name()));
    }
    assertThat(stored.stream().map(Stored::id))
        .as("the messages that the release has left")
        .containsExactlyInAnyOrderElementsOf(List.of(expected).stream().map(Expected::id).toList());
    new Recording(List.of(expected), destinations, stored).write(name, source);
    return name.file();
  }

  private void recordFileOfDeadLetters(Recording.Name name, String uri, String source, Path folder)
      throws Exception {
    Path listed = folder.resolve("listed.jsonl");
    ChildJvm list =
        new ChildJvm("io.floatvalve.cli.Main")
            .classPath(command)
            .arguments(List.of("dead-letters", "list", uri, source + ".dead", "--json"));
    if (name.storage() == Storage.TOPIC) {
      list.arguments(List.of("--subscription", "billing"));
    }
    Programs.execute(list.builder().redirectOutput(listed.toFile()), folder);
    Files.writeString(
        name.fileOfDeadLetters(), Files.readString(listed).replace(source, Recording.SOURCE));
  }

  /** The name of the host is the only part of a log that changes. */
  private Path recordLogs(LogStory story, String uri) throws Exception {
    Path written = run(LogWriter.class, story.name(), uri, "orders-" + UUID.randomUUID());
    Path saved = Files.createDirectory(Recording.logsOf(format, story));
    for (Path log : LogWriter.logsIn(written)) {
      Files.writeString(
          saved.resolve(log.getFileName()),
          Files.readString(log).replaceAll("(?<=#\\[Process: )\\S+", "shop-1"));
    }
    String expected = Files.readString(written.resolve(StoryWriter.EXPECTED_FILE));
    Files.writeString(saved.resolve(StoryWriter.EXPECTED_FILE), expected + "\n");
    return saved;
  }

  private Path recordRows(OutboxRecording tables, String uri) throws Exception {
    Path written = run(OutboxWriter.class, tables.storage().name(), uri);
    return Files.copy(written.resolve(OutboxWriter.ROWS_FILE), tables.rows());
  }

  private Path recordScript(String name) throws IOException {
    try (var found = Files.newDirectoryStream(jars, "floatvalve-jdbc-*.jar");
        FileSystem jar = FileSystems.newFileSystem(found.iterator().next())) {
      return Files.copy(
          jar.getPath(OutboxRecording.RESOURCES + name), OutboxRecording.script(format, name));
    }
  }

  /** Puts the format before the arguments and a new folder after them, and returns that folder. */
  private Path run(Class<?> program, String... arguments) throws Exception {
    Path folder = Files.createTempDirectory(work, "written");
    List<String> all = new ArrayList<>(List.of(Integer.toString(format)));
    all.addAll(List.of(arguments));
    all.add(folder.toString());
    Programs.runWith(jars, Path.of("target/test-classes"), program, folder, all);
    return folder;
  }
}
