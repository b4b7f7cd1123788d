package io.floatvalve.compatibility;

import io.floatvalve.compatibility.Orders.Storage;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Says where the tables and rows are that {@link OutboxWriter} has left in a format. */
record OutboxRecording(int format, Storage storage) {
  static final List<String> SCRIPTS =
      List.of("schema-h2.sql", "schema-postgresql.sql", "schema-mysql.sql");

  /** The folder of the scripts in the jar. */
  static final String RESOURCES = "io/floatvalve/jdbc/";

  private static final int FIRST_FORMAT = 14;

  static Stream<OutboxRecording> allIn(int format) {
    return Stream.of(Storage.DEFAULT_QUEUE, Storage.TOPIC)
        .filter(each -> format >= FIRST_FORMAT)
        .map(each -> new OutboxRecording(format, each));
  }

  Path rows() {
    return Recording.folderOf(format).resolve("tables." + Recording.inFileName(storage) + ".json");
  }

  static Path script(int format, String name) {
    return Recording.folderOf(format).resolve(name);
  }
}
