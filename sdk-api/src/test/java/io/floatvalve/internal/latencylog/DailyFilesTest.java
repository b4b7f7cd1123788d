package io.floatvalve.internal.latencylog;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DailyFilesTest {
  private static final long LIMIT = 10_000;
  private static final long MIDNIGHT = Instant.parse("2026-03-01T22:00:00Z").toEpochMilli();

  @TempDir Path folder;

  private DailyFiles open() throws IOException {
    return new DailyFiles(folder, LIMIT, ZoneOffset.ofHours(2));
  }

  private static byte[] line(int number) {
    return ("line " + number + " " + "x".repeat(100) + "\n").getBytes(UTF_8);
  }

  private List<Path> files() throws IOException {
    try (var files = Files.list(folder)) {
      return files.sorted().toList();
    }
  }

  private String allText() throws IOException {
    StringBuilder text = new StringBuilder();
    for (Path each : files()) {
      text.append(Files.readString(each));
    }
    return text.toString();
  }

  @Test
  void eachLocalDay_hasItsFile() throws IOException {
    DailyFiles log = open();
    log.append(MIDNIGHT - 2_000, line(1));
    log.append(MIDNIGHT - 1, line(2));
    log.append(MIDNIGHT, line(3));

    assertThat(files())
        .extracting(each -> each.getFileName().toString())
        .containsExactly("latency-20260301-235958-000.hlog", "latency-20260302-000000-000.hlog");
    assertThat(files().get(0)).content().contains("line 1", "line 2");
    assertThat(files().get(1)).content().containsSubsequence("StartTime", "line 3");
  }

  @Test
  void twoLogsOnOneDay_keepTheLimit_andTheNewestLines() throws IOException {
    List<DailyFiles> logs = List.of(open(), open());
    for (int i = 0; i < 300; i++) {
      logs.get(i % 2).append(MIDNIGHT + i / 2, line(i));
      assertThat((long) allText().length()).isLessThanOrEqualTo(LIMIT);
    }

    String text = allText();
    assertThat(text).doesNotContain("line 0 ");
    for (int i = 270; i < 300; i++) {
      assertThat(text).containsOnlyOnce("line " + i + " ");
    }
  }

  @Test
  void onlyOwnLogs_areDeleted_alsoThoseOfAnEarlierRun(@TempDir Path elsewhere) throws IOException {
    open().append(MIDNIGHT, line(0));
    Path earlier = files().get(0);
    List<Path> foreign =
        List.of(
            Files.copy(earlier, folder.resolve("latency-incident.hlog")),
            Files.write(folder.resolve("latency-20200101-000000-000.hlog"), LogLines.header(0)),
            Files.write(folder.resolve("latency-20200102-000000-000.hlog"), new byte[20_000]),
            Files.createDirectory(folder.resolve("latency-20200103-000000-000.hlog")),
            Files.writeString(folder.resolve("notes.txt"), "keep"),
            linkToALog(elsewhere));
    for (Path each : foreign) {
      Files.setLastModifiedTime(each, FileTime.fromMillis(0));
    }

    DailyFiles log = open();
    for (int day = 1; day <= 50; day++) {
      log.append(MIDNIGHT + Duration.ofDays(day).toMillis(), line(day));
    }

    assertThat(files()).containsAll(foreign).doesNotContain(earlier).hasSizeGreaterThan(20);
  }

  private Path linkToALog(Path elsewhere) throws IOException {
    new DailyFiles(elsewhere, LIMIT, ZoneOffset.UTC).append(0, line(0));
    String name = "latency-19700101-000000-000.hlog";
    return Files.createSymbolicLink(folder.resolve(name), elsewhere.resolve(name));
  }

  @Test
  void deletedFolder_isCreatedAgain() throws IOException {
    DailyFiles log = open();
    log.append(MIDNIGHT, line(1));
    Files.delete(files().get(0));
    Files.delete(folder);

    log.append(MIDNIGHT + 1, line(2));

    assertThat(allText()).containsSubsequence("StartTime", "line 2");
  }

  @Test
  void intervalAboveTheLimit_isRefused_andDeletesNothing() throws IOException {
    DailyFiles log = open();
    log.append(MIDNIGHT, line(1));

    assertThatThrownBy(() -> log.append(MIDNIGHT + 1, new byte[(int) LIMIT]))
        .hasMessageContaining("the limit is 10000");
    assertThat(allText()).contains("line 1");
  }
}
