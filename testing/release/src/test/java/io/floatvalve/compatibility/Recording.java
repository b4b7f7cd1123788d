package io.floatvalve.compatibility;

import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.annotation.JsonInclude.Include;
import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.compatibility.PlainClient.Destination;
import io.floatvalve.compatibility.PlainClient.Stored;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;
import tools.jackson.databind.json.JsonMapper;

/**
 * What a release has left on a broker after one {@link Story}, and the right values of those
 * messages. In the files, {@value #SOURCE} stands for the name of the consumed queue or topic.
 */
record Recording(List<Expected> expected, List<Destination> destinations, List<Stored> stored) {
  static final String SOURCE = "SOURCE";

  private static final Path FORMATS = Path.of("src/test/resources/formats");
  private static final int FIRST_FORMAT = 2;
  private static final JsonMapper JSON =
      JsonMapper.builder()
          .changeDefaultPropertyInclusion(all -> all.withValueInclusion(Include.NON_NULL))
          .build();

  /** Says where the files of a recording are. */
  record Name(int format, Story story, Storage storage) {
    Path file() {
      return folderOf(format).resolve(inFileName(story) + "." + inFileName(storage) + ".json");
    }

    /** The command {@code floatvalve} writes such files from format 4. */
    boolean hasFileOfDeadLetters() {
      return format >= 4 && story == Story.ORDERS && storage != Storage.CLASSIC_QUEUE;
    }

    Path fileOfDeadLetters() {
      return folderOf(format).resolve("dead-letters." + inFileName(storage) + ".jsonl");
    }

    @Override
    public String toString() {
      return FORMATS.relativize(file()).toString();
    }
  }

  /** Returns all formats up to the highest recorded one, so a missing folder fails a test. */
  static IntStream formats() throws IOException {
    try (var folders = Files.list(FORMATS)) {
      int last =
          folders.mapToInt(each -> Integer.parseInt(each.toFile().getName())).max().orElseThrow();
      return IntStream.rangeClosed(FIRST_FORMAT, last);
    }
  }

  static List<Name> namesIn(int format, Story... stories) {
    return List.of(stories).stream()
        .flatMap(story -> story.storagesIn(format).stream().map(s -> new Name(format, story, s)))
        .toList();
  }

  static Path folderOf(int format) {
    return FORMATS.resolve(Integer.toString(format));
  }

  static Path logsOf(int format, LogStory story) {
    return folderOf(format).resolve("logs." + inFileName(story));
  }

  static String inFileName(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  static Recording read(Name name, String source) throws IOException {
    return JSON.readValue(Files.readString(name.file()).replace(SOURCE, source), Recording.class);
  }

  /** Writes one line for each message. */
  void write(Name name, String source) throws IOException {
    String text =
        "{\n\"expected\": %s,\n\"destinations\": %s,\n\"stored\": %s\n}\n"
            .formatted(lines(expected), lines(destinations), lines(stored));
    Files.writeString(name.file(), text.replace(source, SOURCE));
  }

  private static String lines(List<?> values) {
    return values.stream().map(JSON::writeValueAsString).collect(joining(",\n  ", "[\n  ", "\n]"));
  }

  void createDestinations(PlainClient plain) throws Exception {
    for (Destination each : destinations) {
      plain.create(each);
    }
  }

  /** Stores the messages as if it were now {@code recordedTime}, and returns the shift. */
  Duration putAsOf(Instant recordedTime, PlainClient plain) throws Exception {
    Duration shift = Duration.between(recordedTime, Instant.now());
    for (Stored each : stored) {
      plain.put(each, shift);
    }
    return shift;
  }

  Instant timeWhenAllAreDue() {
    return expected.get(0).published().plus(Duration.ofHours(1));
  }

  List<Expected> waiting() {
    return expected.stream().filter(each -> each.failure() == null).toList();
  }

  List<Expected> deadLetters() {
    return expected.stream().filter(each -> each.failure() != null).toList();
  }
}
