package io.floatvalve.faults.books;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.books.Audit.Mistake;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class AuditTest {
  /** The tens of an ID are its account, and the ones are its number. */
  private static final List<Entry> PUBLISHED =
      List.of(
          new Entry(1, 1, 11, 0, false),
          new Entry(1, 2, 12, 0, false),
          new Entry(2, 1, 21, 0, false));

  @Test
  void accounts_mayOvertakeEachOther() {
    assertThat(audit(11, 12, 21)).isEmpty();
    assertThat(audit(21, 11, 12)).isEmpty();
  }

  @Test
  void missingMessage_isLost_andLeavesTheOrderIntact() {
    assertThat(audit(12, 21)).isEqualTo(Map.of(Mistake.LOST, List.of("number 1 of account 1")));
  }

  @Test
  void repeatedMessage_isDoubled_andLeavesTheOrderIntact() {
    assertThat(audit(11, 12, 11, 21)).containsOnlyKeys(Mistake.DOUBLED);
  }

  @Test
  void overtakenMessage_isOutOfOrder() {
    assertThat(audit(12, 11, 21)).containsOnlyKeys(Mistake.OUT_OF_ORDER);
  }

  @Test
  void messageThatWasRolledBack_isEarly() {
    assertThat(audit(11, 12, 13, 21)).containsOnlyKeys(Mistake.EARLY);
  }

  @Test
  void messageBeforeItsCommit_isEarly() {
    assertThat(Audit.of(PUBLISHED.subList(0, 1), List.of(new Entry(1, 1, 0, 11, true))))
        .containsOnlyKeys(Mistake.EARLY);
  }

  private static Map<Mistake, List<String>> audit(long... causes) {
    return Audit.of(
        PUBLISHED,
        LongStream.of(causes).mapToObj(id -> new Entry((int) (id / 10), 0, 0, id, false)).toList());
  }
}
