package io.floatvalve.benchmarks.compare;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.benchmarks.broker.Broker;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class LedgerTest {
  @Test
  void messagesWithoutAnOutcome_countAsSlow() {
    Row row = new Row(Broker.Kind.RABBIT, "test", 3).steady(1);
    Ledger ledger = new Ledger(row);

    ledger.recordOutcome(0, true, 10);

    assertThat(ledger.figures())
        .containsEntry(Figure.TIME, row.limit().toMillis())
        .containsEntry(Figure.LATENCY, row.limit().toMillis() - 2_000);
  }

  @Test
  void publishedMessages_areJudgedByWhatTheBrokerHasStored() {
    Ledger ledger =
        new Ledger(new Row(Broker.Kind.RABBIT, "test", 6).publish(Row.Publishing.ASYNC));
    IntStream.range(0, 4).forEach(each -> ledger.recordOutcome(each, true, 10));
    ledger.recordOutcome(4, false, 30);

    IntStream.of(0, 2, 1, 0).forEach(ledger::recordStored);

    assertThat(ledger.isComplete()).isFalse();
    assertThat(ledger.figures())
        .containsEntry(Figure.NOT_CONFIRMED, 2L)
        .containsEntry(Figure.LOST, 1L)
        .containsEntry(Figure.DOUBLED, 1L)
        .containsEntry(Figure.OVERTAKEN, 1L);
  }

  @Test
  void messageThatIsStillInTheBroker_isNotLost_butDoubledIfItWasHandled() {
    Ledger ledger =
        new Ledger(new Row(Broker.Kind.RABBIT, "test", 4).consume(Row.Consuming.UNORDERED, 0));
    IntStream.of(1, 0).forEach(each -> ledger.recordHandled(each, 10));

    IntStream.of(1, 2).forEach(ledger::recordStored);

    assertThat(ledger.figures())
        .containsEntry(Figure.NOT_HANDLED, 2L)
        .containsEntry(Figure.LOST, 1L)
        .containsEntry(Figure.DOUBLED, 1L)
        .containsEntry(Figure.OVERTAKEN, 0L);
  }

  @Test
  void failingKey_isNeitherTimedNorOvertakenByOtherKeys() {
    Row row =
        new Row(Broker.Kind.RABBIT, "test", 2).keys(Keys.EVEN).consume(Row.Consuming.BY_KEY, 0);
    Ledger ledger = new Ledger(row.trouble(Row.Trouble.FAILING_KEY));

    ledger.recordHandled(1, 10);
    ledger.recordHandled(0, 11_000);

    assertThat(ledger.isComplete()).isTrue();
    assertThat(ledger.figures())
        .containsEntry(Figure.TIME, 10L)
        .containsEntry(Figure.OVERTAKEN, 0L);
  }
}
