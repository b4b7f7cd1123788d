package io.floatvalve.faults.setups;

import io.floatvalve.faults.run.Draw;
import io.floatvalve.testkit.FaultProxy;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * The plan for further instances of the application. The first instance has the number 0.
 *
 * <p>Two rules are checked in the network traffic. No running instance has the same message
 * requeued or redelivered twice. On Pulsar, that is counted for each consumer of a connection, and
 * again from 0 when the cursor is reset. And a paused instance keeps no message that it could leave
 * to the others, except retries that are not due. Retries whose queue is known to expire, and a
 * Pulsar batch in a partition with a failed message, count as "kept under a known limit".
 */
final class Fleet {
  static final int MAX_INSTANCES = 3;
  private static final int CONNECTIONS_PER_INSTANCE = 1_000_000;

  enum Role {
    STAYS,
    JOINS_LATE,
    PAUSED_FOR_GOOD,
    CLOSES
  }

  /** An instance with connections of its own. */
  interface Instance {
    void start();

    void pause();

    void stop();
  }

  private record Member(Role role, int moment) {}

  private final List<Member> members = new ArrayList<>();

  /**
   * Draws the plan.
   *
   * @param returnsMessages whether an instance may return its surplus. That is rare, so such a
   *     set-up has a paused instance more often
   */
  Fleet(Draw draw, boolean possible, boolean returnsMessages) {
    double probability = !possible ? 0 : returnsMessages ? 0.9 : 0.5;
    Integer instances = draw.maybe("instances", probability, List.of(2, MAX_INSTANCES));
    for (int i = 1; instances != null && i < instances; i++) {
      boolean paused = returnsMessages && i == 1 && draw.random().nextBoolean();
      List<Role> roles = paused ? List.of(Role.PAUSED_FOR_GOOD) : List.of(Role.values());
      Role role = draw.oneOf("other instance", roles);
      members.add(new Member(role, draw.random().nextInt(role == Role.PAUSED_FOR_GOOD ? 0 : 1, 3)));
    }
  }

  int instances() {
    return 1 + members.size();
  }

  boolean isPaused(int instance) {
    return instance > 0 && members.get(instance - 1).role() == Role.PAUSED_FOR_GOOD;
  }

  /** Does what is planned for a moment: 0 is before the first message, 1 and 2 follow some. */
  void reach(int moment, List<? extends Instance> instances) {
    for (int i = 1; i < instances(); i++) {
      Member member = members.get(i - 1);
      if (moment == 0 && member.role() != Role.JOINS_LATE) {
        instances.get(i).start();
      }
      Consumer<Instance> action =
          switch (member.role()) {
            case STAYS -> instance -> {};
            case JOINS_LATE -> Instance::start;
            case PAUSED_FOR_GOOD -> Instance::pause;
            case CLOSES -> Instance::stop;
          };
      if (moment == member.moment()) {
        action.accept(instances.get(i));
      }
    }
  }

  /** Lets all instances share one tap, in which {@link #instanceOf} tells them apart. */
  static FaultProxy.Tap tapOf(int instance, FaultProxy.Tap shared) {
    return (connection, direction, bytes) ->
        shared.onBytes(connection(instance, connection), direction, bytes);
  }

  static int connection(int instance, int numberInItsProxy) {
    return instance * CONNECTIONS_PER_INSTANCE + numberInItsProxy;
  }

  static int instanceOf(int connection) {
    return connection / CONNECTIONS_PER_INSTANCE;
  }
}
