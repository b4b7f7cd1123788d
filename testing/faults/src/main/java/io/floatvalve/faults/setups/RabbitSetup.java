package io.floatvalve.faults.setups;

import io.floatvalve.faults.run.Draw;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What the operator of a virtual host has decided. The limits are null if the policy lacks them.
 * Times are in milliseconds.
 *
 * @param plainDeclares whether a plain client declares the source, instead of the application
 * @param failureQueuesExist whether a plain client declares the retry and dead-letter queues
 * @param management whether the application may read the management API
 */
record RabbitSetup(
    boolean quorum,
    boolean singleActive,
    Permissions permissions,
    boolean plainDeclares,
    boolean failureQueuesExist,
    boolean management,
    @Nullable Integer deliveryLimit,
    @Nullable Integer ttl,
    @Nullable Integer expires,
    @Nullable Integer maxLength,
    @Nullable String overflow,
    @Nullable Integer consumerTimeout) {
  static final String SOURCE = "orders";
  static final String RETRY = "orders.retry";
  static final String DEAD = "orders.dead";

  /**
   * The queue to which the broker moves each message that it drops. No policy matches it. It is
   * only a witness: a message in it counts as deleted, as it would be without a dead-letter
   * exchange.
   */
  static final String DROPPED = "dropped";

  enum Permissions {
    ALL(".*", ".*", ".*"),
    NO_CONFIGURE("^$", ".*", ".*"),
    NO_DEFAULT_EXCHANGE("^orders", "^orders", "^orders"),
    READ_SOURCE_ONLY(".*", ".*", "^orders$");

    final String configure;
    final String write;
    final String read;

    Permissions(String configure, String write, String read) {
      this.configure = configure;
      this.write = write;
      this.read = read;
    }
  }

  /**
   * Draws a set-up.
   *
   * @param timeoutPolicy whether a policy can set the consumer timeout on this broker
   */
  static RabbitSetup draw(Draw draw, boolean timeoutPolicy) {
    boolean quorum = draw.oneOf("queue", List.of("classic", "quorum", "quorum")).equals("quorum");
    Permissions permissions =
        Objects.requireNonNullElse(
            draw.maybe("permissions", 0.4, List.of(Permissions.values())), Permissions.ALL);
    boolean mayDeclare = permissions != Permissions.NO_CONFIGURE;
    Integer maxLength = draw.maybe("max-length", 0.25, List.of(10, 50));
    String overflow = maxLength == null ? null : drawOverflow(draw);
    return new RabbitSetup(
        quorum,
        draw.chance("single active", 0.2),
        permissions,
        draw.chance("plain source", mayDeclare ? 0.5 : 1),
        draw.chance("plain failure queues", mayDeclare ? 0.2 : 1),
        draw.chance("managementUri", 0.3),
        // The broker applies no policy to a classic queue that has a delivery limit in it.
        draw.maybe("delivery-limit", quorum ? 0.6 : 0, List.of(1, 2, 3, 5)),
        draw.maybe("message-ttl", 0.35, List.of(2_000, 5_000)),
        draw.maybe("expires", 0.25, List.of(8_000)),
        maxLength,
        overflow,
        draw.maybe("consumer-timeout", timeoutPolicy ? 0.3 : 0, List.of(2_000, 4_000)));
  }

  /**
   * Without an overflow in the policy, the source drops its head, and the failure queues need not.
   */
  private static @Nullable String drawOverflow(Draw draw) {
    String overflow = draw.oneOf("overflow", List.of("drop-head", "reject-publish", "unset"));
    return overflow.equals("unset") ? null : overflow;
  }

  /**
   * A renewal takes a message, so a consumer must know the policy and be allowed to read the queue.
   */
  boolean deadLettersExpireUnrenewed() {
    return quorum
        && expires != null
        && (!management || permissions == Permissions.READ_SOURCE_ONLY);
  }

  /** Returns whether the queue and the known policy let an instance requeue its surplus. */
  boolean allowsRequeues() {
    boolean deletes = ttl != null || maxLength != null || deliveryLimit != null;
    // Without a declaration, a classic queue could be one that ends with its last consumer.
    boolean mayBeAutoDelete = !quorum && permissions == Permissions.NO_CONFIGURE;
    return !singleActive && !mayBeAutoDelete && !(management && deletes);
  }

  /** A paused instance does not return a retry to a queue that it knows to expire. */
  boolean keepsInPause(RabbitDeliveries.Stored message) {
    return message.queue().equals(RETRY) && management && expires != null;
  }

  String queueType() {
    return quorum ? "quorum" : "classic";
  }

  /** Returns the definition of the policy that matches the source and both failure queues. */
  Map<String, Object> policy() {
    Map<String, Object> policy = new TreeMap<>();
    policy.put("dead-letter-exchange", "amq.fanout");
    putIfSet(policy, "delivery-limit", deliveryLimit);
    putIfSet(policy, "message-ttl", ttl);
    putIfSet(policy, "expires", expires);
    putIfSet(policy, "max-length", maxLength);
    putIfSet(policy, "overflow", overflow);
    putIfSet(policy, "consumer-timeout", consumerTimeout);
    return policy;
  }

  private static void putIfSet(Map<String, Object> policy, String key, @Nullable Object value) {
    if (value != null) {
      policy.put(key, value);
    }
  }
}
