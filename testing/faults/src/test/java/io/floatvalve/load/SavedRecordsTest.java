package io.floatvalve.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.load.MessageRecords.End;
import io.floatvalve.load.MessageRecords.Mark;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SavedRecordsTest {
  private static final long START = System.currentTimeMillis() - 1_000;

  @TempDir Path folder;

  private SavedRecords open() throws IOException {
    return SavedRecords.open(folder.resolve("records"), START, 3, EpisodeSettings.DEFAULTS);
  }

  @Test
  void records_canBeReadByTheNextProcess() throws IOException {
    SavedRecords first = open();
    first.recordPublished(0);
    first.recordOutcome(0, Kind.CONFIRMED);
    first.recordAttemptStart(0, 1, -1);
    first.recordAttemptEnd(0, End.FAILED, -1);
    first.recordAttemptStart(0, 2, -1);
    first.setMark(0, Mark.INTERRUPTED);

    SavedRecords next = open();

    assertThat(next.history(0).outcome()).isEqualTo(Kind.CONFIRMED);
    assertThat(next.history(0).failures()).isEqualTo(1);
    assertThat(next.history(0).marks()).containsExactly(Mark.INTERRUPTED);
    assertThat(next.history(0).publishedAt()).isBetween(first.history(0).publishedAt(), next.now());
    assertThat(next.history(1)).isNull();
  }

  @Test
  void unconfirmedMessages_haveAnUnknownOutcome_afterAKill() throws IOException {
    SavedRecords first = open();
    first.recordPublished(0);
    first.recordAttemptStart(0, 1, -1);

    SavedRecords next = open();
    next.recordProcessEnd();
    next.recordAttemptStart(0, 1, -1);

    assertThat(next.history(0).outcome()).isEqualTo(Kind.UNKNOWN);
    assertThat(next.history(0).has(Mark.CONCURRENT)).isFalse();
  }
}
