package io.floatvalve.faults.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.load.Timeline.End;
import io.floatvalve.faults.load.Timeline.Mark;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SavedTimelineTest {
  private static final long START = System.currentTimeMillis() - 1_000;

  @TempDir Path folder;

  private SavedTimeline open() throws IOException {
    return SavedTimeline.open(
        folder.resolve("records"), START, 3, EpisodeSettings.DEFAULTS, new Ledger());
  }

  @Test
  void records_canBeReadByTheNextProcess() throws IOException {
    SavedTimeline first = open();
    first.recordPublished(0);
    first.recordOutcome(0, Kind.CONFIRMED);
    first.recordAttemptStart(0, 1, -1);
    first.recordAttemptEnd(0, End.FAILED, -1);
    first.recordAttemptStart(0, 2, -1);
    first.setMark(0, Mark.INTERRUPTED);

    SavedTimeline next = open();

    assertThat(next.history(0).outcome()).isEqualTo(Kind.CONFIRMED);
    assertThat(next.history(0).failures()).isEqualTo(1);
    assertThat(next.history(0).marks()).containsExactly(Mark.INTERRUPTED);
    assertThat(next.history(0).publishedAt()).isBetween(first.history(0).publishedAt(), next.now());
    assertThat(next.history(1)).isNull();
  }

  @Test
  void unconfirmedMessages_haveAnUnknownOutcome_afterAKill() throws IOException {
    SavedTimeline first = open();
    first.recordPublished(0);
    first.recordAttemptStart(0, 1, -1);

    SavedTimeline next = open();
    next.recordProcessEnd();
    next.recordAttemptStart(0, 1, -1);

    assertThat(next.history(0).outcome()).isEqualTo(Kind.UNKNOWN);
    assertThat(next.history(0).has(Mark.CONCURRENT)).isFalse();
  }
}
