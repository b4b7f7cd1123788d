package io.floatvalve.faults.books;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.floatvalve.faults.books.BooksScenario.Database;
import io.floatvalve.faults.broker.BrokerType;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.testkit.NeedsRabbit;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class BooksRunTest {
  @Test
  @Tag("long")
  @NeedsRabbit(ownProcess = true)
  void booksAreRight_afterKillsAndOutages() throws Exception {
    assumeTrue(Files.exists(Path.of("/usr/lib/postgresql")), "run testing/bin/install-postgresql");
    Ledger ledger = new Ledger();
    try (var scenario = new BooksScenario(BrokerType.RABBIT, List.of(Database.POSTGRESQL))) {
      scenario.runEpisode("books", new Draw(1, 1), ledger);
    }

    assertThat(ledger.violations()).isEmpty();
    assertThat(ledger.total(Bank.RECEIPTS)).isPositive();
  }
}
