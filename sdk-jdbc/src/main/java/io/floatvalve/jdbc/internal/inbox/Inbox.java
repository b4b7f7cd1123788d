package io.floatvalve.jdbc.internal.inbox;

import io.floatvalve.BatchHandler;
import io.floatvalve.Delivery;
import io.floatvalve.MessagingException;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.handle.HandledDelivery;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.util.HandlerPublishes;
import io.floatvalve.jdbc.internal.table.InboxTable;
import io.floatvalve.jdbc.internal.table.InboxTable.Fingerprint;
import io.floatvalve.jdbc.internal.transaction.Transactions;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Calls a handler in a transaction that also inserts a row for each message. A single message is a
 * batch of one.
 *
 * <p>Duplicates are rare, so the transaction begins by inserting all rows. If one exists, it rolls
 * back, and another transaction handles the messages that have no row.
 *
 * <p>If anything is wrong with one of several messages, this handler throws, and the consumer calls
 * it for each message alone. The consumer knows which later messages must then wait. Thread-safe.
 */
public final class Inbox<T> implements BatchHandler<T> {
  public interface Handler<T> {
    void handle(List<Delivery<T>> deliveries, Connection connection) throws Exception;
  }

  /** Rolls the transaction back, although nothing has failed. */
  private static final class Rollback extends RuntimeException {
    private static final long serialVersionUID = 1;

    Rollback() {
      super("the inbox has rolled the transaction back", null, true, false);
    }
  }

  /** The ID of a message cannot be used, however often it is tried. */
  private static final class UnusableId extends MessagingException {
    private static final long serialVersionUID = 1;

    UnusableId(String message, @Nullable Throwable cause) {
      super(message, cause);
    }
  }

  private record Candidate<T>(Fingerprint entry, String messageId, Delivery<T> delivery) {}

  private final InboxTable table;
  private final Supplier<Transactions> transactions;
  private final ConnectionLimit limit;
  private final Readers readers;
  private final Duplicates duplicates;
  private final Function<Delivery<T>, @Nullable String> idOf;
  private final Handler<T> handler;

  public Inbox(
      InboxTable table,
      Supplier<Transactions> transactions,
      ConnectionLimit limit,
      Readers readers,
      Duplicates duplicates,
      Function<Delivery<T>, @Nullable String> idOf,
      Handler<T> handler) {
    this.table = table;
    this.transactions = transactions;
    this.limit = limit;
    this.readers = readers;
    this.duplicates = duplicates;
    this.idOf = Objects.requireNonNull(idOf, "id");
    this.handler = handler;
  }

  @Override
  public void handle(List<Delivery<T>> deliveries) throws Exception {
    if (transactions.get().current() != null) {
      throw new IllegalStateException(
          "the inbox must begin its own transaction, so that it can acknowledge after the commit,"
              + " but this thread already has one");
    }
    table.awaitDatabase();
    Semaphore permits = limit.permits();
    permits.acquire();
    try {
      handleOnce(deliveries);
    } finally {
      permits.release();
    }
  }

  private void handleOnce(List<Delivery<T>> deliveries) throws Exception {
    InboundDelivery first = inbound(deliveries.get(0));
    try {
      Map<UUID, Candidate<T>> fresh = distinct(deliveries);
      while (!fresh.isEmpty() && !tryHandle(List.copyOf(fresh.values()), deliveries.size() == 1)) {
        removeKnown(fresh);
      }
      duplicates.add(first.settings().name(), deliveries.size() - fresh.size());
    } catch (UnusableId e) {
      if (deliveries.size() > 1) {
        throw e;
      }
      boolean unused = first.decide(FailureDecision.unreadable(e));
    }
  }

  private static InboundDelivery inbound(Delivery<?> delivery) {
    if (delivery instanceof HandledDelivery own) {
      return own.inbound();
    }
    throw new IllegalArgumentException("the inbox needs the Delivery that a consumer has passed");
  }

  private Map<UUID, Candidate<T>> distinct(List<Delivery<T>> deliveries) {
    Map<UUID, Candidate<T>> all = new LinkedHashMap<>();
    for (Delivery<T> delivery : deliveries) {
      String id = messageId(delivery);
      Fingerprint entry = readers.entry(delivery, inbound(delivery).settings().group(), id);
      Candidate<T> earlier = all.putIfAbsent(entry.id(), new Candidate<>(entry, id, delivery));
      if (earlier != null) {
        requireContent(earlier, entry.content());
      }
    }
    return all;
  }

  private String messageId(Delivery<T> delivery) {
    String id;
    try {
      id = idOf.apply(delivery);
    } catch (RuntimeException e) {
      throw new UnusableId("the function that returns the ID for the inbox has thrown", e);
    }
    if (id == null || id.isBlank()) {
      throw new UnusableId(
          "the inbox needs an ID, and this message has none. Give each event its own ID, with an"
              + " outbox or identifiedBy(...), or tell the inbox where to find it",
          null);
    }
    return id;
  }

  private static void requireContent(Candidate<?> candidate, long content) {
    if (candidate.entry.content() != content) {
      throw new UnusableId(
          "the inbox has seen the ID '"
              + Printable.shortText(candidate.messageId)
              + "' with another payload. Give each event its own ID, instead of that of its order"
              + " or customer",
          null);
    }
  }

  private void removeKnown(Map<UUID, Candidate<T>> fresh) throws SQLException {
    List<Fingerprint> entries = fresh.values().stream().map(Candidate::entry).toList();
    Map<UUID, Long> known = new HashMap<>();
    transactions.get().runOwn(connection -> known.putAll(table.contents(connection, entries)));
    if (known.isEmpty()) {
      throw new SQLTransactionRollbackException(
          "a row of the inbox has vanished, perhaps because it has just expired");
    }
    known.forEach(
        (id, content) -> requireContent(Objects.requireNonNull(fresh.remove(id)), content));
  }

  /** Returns false, without calling the handler, if one of the messages has a row. */
  private boolean tryHandle(List<Candidate<T>> batch, boolean alone) throws Exception {
    Attempt attempt = new Attempt(batch);
    try {
      transactions.get().runChecked(attempt::work, attempt::check);
    } catch (Rollback e) {
      attempt.failed(e, each -> alone);
      if (attempt.inserted && !alone) {
        throw e;
      }
      return attempt.inserted;
    } catch (Throwable e) { // the code of the application can throw anything
      attempt.failed(e, each -> alone ? each.rollsBack() : each.asksForPause());
      throw e;
    }
    attempt.deliveries.forEach(each -> each.end(true));
    return true;
  }

  /** One transaction. */
  private final class Attempt {
    final long number = ThreadLocalRandom.current().nextLong();
    final List<Fingerprint> entries;
    final List<InboundDelivery> received;
    final List<InboxDelivery<T>> deliveries;
    boolean inserted;
    boolean commits;

    Attempt(List<Candidate<T>> batch) {
      entries = batch.stream().map(Candidate::entry).toList();
      received = batch.stream().map(each -> inbound(each.delivery)).toList();
      boolean hasDeadLetters = received.get(0).settings().deadLetter() != null;
      deliveries =
          batch.stream().map(each -> new InboxDelivery<>(each.delivery, hasDeadLetters)).toList();
    }

    void work(Connection connection) throws Exception {
      inserted = table.insert(connection, entries, number);
      if (!inserted) {
        throw new Rollback();
      }
      handler.handle(List.<Delivery<T>>copyOf(deliveries), connection);
      if (deliveries.stream().anyMatch(InboxDelivery::rollsBack)) {
        throw new Rollback();
      }
    }

    void check(Connection connection) throws SQLException {
      HandlerPublishes publishes = HandlerPublishes.ofThisThread();
      if (publishes != null) {
        publishes.awaitConfirms(); // after the commit, a retry would not publish them again
      }
      // If the handler has caught an SQLException, commit() may roll back without saying so.
      if (!table.contains(connection, entries.get(0), number)) {
        throw new SQLTransactionRollbackException(
            "the database has rolled the transaction back while the handler ran");
      }
      if (received.stream().anyMatch(InboundDelivery::hasTimedOut)) {
        throw new SQLTransactionRollbackException(
            "the handlerTimeout has ended this attempt, so it must not commit");
      }
      commits = true;
    }

    /**
     * A statement such as TRUNCATE may have committed the rows, and the retry would then be
     * skipped. After a commit that has thrown, they must stay, because the work may be stored too.
     */
    void failed(Throwable failure, Predicate<InboxDelivery<T>> keepsDecision) {
      try {
        if (inserted && !commits) {
          transactions.get().runOwn(connection -> table.forget(connection, entries, number));
        }
      } catch (SQLException | RuntimeException e) {
        failure.addSuppressed(e);
      }
      deliveries.forEach(each -> each.end(keepsDecision.test(each)));
    }
  }
}
