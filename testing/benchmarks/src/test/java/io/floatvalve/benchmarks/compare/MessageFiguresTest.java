package io.floatvalve.benchmarks.compare;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.Consuming;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class MessageFiguresTest {
  @TempDir Path folder;

  @Test
  void messagesWithoutAnOutcome_countAsSlow() throws IOException {
    Row row = row(3).steady(1);

    journal(row).recordOutcome(0, true, 10);

    assertThat(figures(row))
        .containsEntry(Figure.TIME, row.limit().toMillis())
        .containsEntry(Figure.LATENCY, row.limit().toMillis() - 2_000);
  }

  @Test
  void publishedMessages_areJudgedByWhatTheBrokerHasStored() throws IOException {
    Row row = row(6).publish(Row.Publishing.ASYNC);
    Journal journal = journal(row);
    IntStream.range(0, 6).forEach(journal::recordPublishing);
    IntStream.range(0, 4).forEach(each -> journal.recordOutcome(each, true, 10));
    journal.recordOutcome(4, false, 30);

    assertThat(journal.isComplete()).isFalse();
    assertThat(figures(row, 0, 2, 1, 0))
        .containsEntry(Figure.NOT_CONFIRMED, 2L)
        .containsEntry(Figure.NO_OUTCOME, 1L)
        .containsEntry(Figure.LOST, 1L)
        .containsEntry(Figure.DOUBLED, 1L)
        .containsEntry(Figure.OVERTAKEN, 1L);
  }

  @Test
  void messageThatIsStillInTheBroker_isNotLost_butDoubledIfItWasHandled() throws IOException {
    Row row = row(4).consume(Consuming.UNORDERED, 0);
    Journal journal = journal(row);
    IntStream.of(1, 0).forEach(each -> journal.recordHandled(each, 10));

    assertThat(figures(row, 1, 2))
        .containsEntry(Figure.NOT_HANDLED, 2L)
        .containsEntry(Figure.LOST, 1L)
        .containsEntry(Figure.DOUBLED, 1L)
        .containsEntry(Figure.OVERTAKEN, 0L);
  }

  @Test
  void failingKey_isNeitherTimedNorOvertakenByOtherKeys() throws IOException {
    Row row = row(2).keys(Keys.EVEN).consume(Consuming.BY_KEY, 0).trouble(Row.Trouble.FAILING_KEY);
    Journal journal = journal(row);

    journal.recordHandled(1, 10);
    journal.recordHandled(0, 11_000);

    assertThat(journal.isComplete()).isTrue();
    assertThat(figures(row)).containsEntry(Figure.TIME, 10L).containsEntry(Figure.OVERTAKEN, 0L);
  }

  @Test
  void order_isJudgedAcrossProcesses() throws IOException {
    Row row = row(4).consume(Consuming.ORDERED, 0);

    journal(row).recordHandled(1, 10);
    journal(row).recordHandled(0, 10);

    assertThat(figures(row, 3, 2)).containsEntry(Figure.OVERTAKEN, 1L);
  }

  @Test
  void forwardedMessage_isLostUnlessItIsFound() throws IOException {
    Row row = row(2).consume(Consuming.UNORDERED, 0).forward();
    Journal journal = journal(row);
    IntStream.of(0, 1).forEach(each -> journal.recordHandled(each, 10));

    assertThat(figures(row, 1)).containsEntry(Figure.LOST, 1L).containsEntry(Figure.DOUBLED, 0L);
  }

  @Test
  void deadLetter_isNeitherLostNorTimed() throws IOException {
    Row row = row(2).consume(Consuming.ORDERED, 0);
    journal(row).recordHandled(1, 10);
    MessageFigures figures = new MessageFigures(row, journal(row));

    figures.recordDeadLetter(0);

    assertThat(figures.figures())
        .containsEntry(Figure.DEAD_LETTERS, 1L)
        .containsEntry(Figure.LOST, 0L)
        .containsEntry(Figure.TIME, 10L);
  }

  @Test
  void standstill_isOnlyATimeInWhichAMessageIsDue() throws IOException {
    Row row = row(3).publishAt(number -> number == 0 ? 0 : 9_000);
    Journal journal = journal(row);

    journal.recordOutcome(0, true, 10);
    journal.recordOutcome(1, true, 9_100);
    journal.recordOutcome(2, true, 9_800);

    assertThat(figures(row, 0, 1, 2)).containsEntry(Figure.STANDSTILL, 700L);
  }

  private static Row row(int messages) {
    return new Row(Broker.Kind.RABBIT, "test", messages);
  }

  private Journal journal(Row row) throws IOException {
    return new Journal(row, folder.resolve("journal"));
  }

  private Map<Figure, Long> figures(Row row, int... stored) throws IOException {
    MessageFigures figures = new MessageFigures(row, journal(row));
    IntStream.of(stored).forEach(figures::recordStored);
    return figures.figures();
  }
}
