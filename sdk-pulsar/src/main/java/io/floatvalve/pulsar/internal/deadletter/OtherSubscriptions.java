package io.floatvalve.pulsar.internal.deadletter;

import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.pulsar.internal.admin.Seek;
import io.floatvalve.pulsar.internal.client.ClientErrors;
import io.floatvalve.pulsar.internal.client.TopicNames;
import io.floatvalve.pulsar.internal.message.FailureProperties;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;
import org.jspecify.annotations.Nullable;

/**
 * Finds the dead letters that belong to another subscription. If several consumers share a
 * dead-letter topic, each of its subscriptions receives the dead letters of all of them. A reader
 * must skip those of the others, or a message would be replayed twice. But it reads a dead letter
 * whose subscription does not exist on this topic, and a replay returns it to that subscription.
 *
 * <p>A reader that removes dead letters also acknowledges a skipped one, under two conditions:
 *
 * <ul>
 *   <li>The property {@code floatvalve-kept-in} shows that the other subscription has it. The dead
 *       letters of Pulsar's client lack that property, so they stay.
 *   <li>The reader's subscription is that of a consumer, because an archive wants all dead letters.
 *       It counts as a consumer's if a dead letter names it, or if it also exists on the topic in
 *       which the message failed.
 * </ul>
 *
 * <p>Used by one thread.
 */
final class OtherSubscriptions {
  private static final int MAX_CACHED = 1_000;
  private static final int MAX_REDUNDANT = 1_000_000;

  private enum Exists {
    YES,
    NO,
    UNKNOWN
  }

  private final PulsarClient client;
  private final String topic;
  private final String own;
  private final Map<List<String>, Exists> cache = new HashMap<>();
  private final List<Letter> redundant = new ArrayList<>();
  private boolean ownIsOfAConsumer; // and not, for example, of an archive that wants everything

  OtherSubscriptions(PulsarClient client, String topic, String own) {
    this.client = client;
    this.topic = topic;
    this.own = own;
  }

  /** Returns the other subscription that keeps a dead letter, or null if none does. */
  @Nullable String keeperOf(Message<byte[]> letter) throws TimeoutException, InterruptedException {
    String failed = FailureProperties.subscription(letter.getProperties());
    ownIsOfAConsumer |= own.equals(failed);
    if (failed == null || failed.equals(own) || exists(topic, failed) == Exists.NO) {
      return null;
    }
    return failed;
  }

  /**
   * Notes a dead letter that {@link #keeperOf} has assigned to another subscription. That
   * subscription certainly has it only if it existed on this topic when the dead letter was stored.
   */
  void noteRedundant(Message<byte[]> letter, String keeper)
      throws TimeoutException, InterruptedException {
    String origin = FailureProperties.origin(letter);
    if (origin != null
        && TopicNames.full(topic).equals(letter.getProperty(FailureProperties.KEPT_IN))
        && exists(topic, keeper) == Exists.YES
        && redundant.size() < MAX_REDUNDANT) {
      redundant.add(Letter.of(letter));
      ownIsOfAConsumer = ownIsOfAConsumer || exists(TopicNames.full(origin), own) == Exists.YES;
    }
  }

  /** Returns the dead letters that this subscription need not keep. */
  List<Letter> redundant() {
    return ownIsOfAConsumer ? redundant : List.of();
  }

  private Exists exists(String on, String subscription)
      throws TimeoutException, InterruptedException {
    List<String> key = List.of(on, subscription);
    Exists result = cache.get(key);
    if (result == null) {
      result = ask(on, subscription);
      if (cache.size() == MAX_CACHED) {
        cache.clear();
      }
      cache.put(key, result);
    }
    return result;
  }

  private Exists ask(String on, String subscription) throws TimeoutException, InterruptedException {
    try {
      Responses.await(Seek.requireSubscription(client, on, subscription));
      return Exists.YES;
    } catch (ExecutionException e) {
      return ClientErrors.openFailureKind(ClientErrors.cause(e)) == Kind.NOT_FOUND
          ? Exists.NO
          : Exists.UNKNOWN;
    }
  }
}
