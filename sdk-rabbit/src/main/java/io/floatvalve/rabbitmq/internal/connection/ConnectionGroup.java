package io.floatvalve.rabbitmq.internal.connection;

import com.rabbitmq.client.Channel;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The connections for one purpose, such as consuming. That is a single one until its channels run
 * out. The broker limits them with {@code channel_max}, which is 256 from RabbitMQ 4.4.1 on.
 *
 * <p>Whoever keeps channels open reserves them first, and gets the first connection that has space.
 * A few channels cannot be reserved, so that brief commands always find one. For example, with a
 * limit of 256 and three channels for commands, the first connection takes 126 consumers that need
 * two channels each, and the next consumer opens a second connection. Thread-safe.
 */
public final class ConnectionGroup {
  /** An open channel, whose reservation ends with it. */
  public record OpenChannel(AmqpConnection connection, Channel channel) {}

  private static final class Member {
    final SharedConnection shared;
    int reserved;

    Member(SharedConnection shared) {
      this.shared = shared;
    }
  }

  private final Function<String, SharedConnection> factory;
  private final int channelsForCommands;
  private final SharedConnection first;
  // The lock of this list guards it, its members, all reservations and `closed`.
  private final List<Member> members = new ArrayList<>();
  private boolean closed;
  private volatile boolean oneConsumerPerChannel;

  /** Creates an object that connects when a channel is needed, and whose users send commands. */
  public ConnectionGroup(Function<String, SharedConnection> factory) {
    this(factory, ChannelSupply.MAX_SPARES);
  }

  /**
   * Creates an object that connects when a channel is needed.
   *
   * @param factory gets the end of the connection's name: nothing for the first, then " 2"
   */
  public ConnectionGroup(Function<String, SharedConnection> factory, int channelsForCommands) {
    this.factory = factory;
    this.channelsForCommands = channelsForCommands;
    this.first = factory.apply("");
    members.add(new Member(first));
  }

  public SharedConnection first() {
    return first;
  }

  /** Returns a reservation that takes effect when it connects. The caller must close it. */
  public Reservation reserve(int channels) {
    return new Reservation(channels, false);
  }

  /** Like {@link #reserve}, for the user of something that only the first connection can reach. */
  public Reservation reserveOnFirst(int channels) {
    return new Reservation(channels, true);
  }

  /**
   * Opens a channel on a connection that has space. Waits for the broker.
   *
   * @param connect such as {@link SharedConnection#get} with a timeout
   */
  public OpenChannel openChannel(Function<SharedConnection, AmqpConnection> connect)
      throws IOException {
    Reservation reservation = reserve(1);
    try {
      AmqpConnection connection = reservation.connect(connect);
      Channel channel = connection.newChannel();
      connection.addShutdownListener(channel, signal -> reservation.close());
      return new OpenChannel(connection, channel);
    } catch (IOException | RuntimeException e) {
      reservation.close();
      throw e;
    }
  }

  /** Like the other method, with {@link SharedConnection#get}. */
  public OpenChannel openChannel(Duration timeout) throws IOException {
    return openChannel(shared -> shared.get(timeout));
  }

  /** Records that the broker closes the connection if a channel has two consumers. */
  public void limitToOneConsumerPerChannel() {
    oneConsumerPerChannel = true;
  }

  public boolean hasOneConsumerPerChannel() {
    return oneConsumerPerChannel;
  }

  /** See {@link SharedConnection#isUnstable}. */
  public boolean isUnstable() {
    return all().stream().anyMatch(SharedConnection::isUnstable);
  }

  public boolean isClosed() {
    synchronized (members) {
      return closed;
    }
  }

  /** Returns the connections that the caller must close. No further ones are opened. */
  public List<SharedConnection> shutDown() {
    synchronized (members) {
      closed = true;
      return all();
    }
  }

  private List<SharedConnection> all() {
    synchronized (members) {
      return members.stream().map(member -> member.shared).toList();
    }
  }

  private Member member(int index) {
    synchronized (members) {
      if (index == members.size()) {
        if (closed) {
          throw SharedConnection.closedException();
        }
        members.add(new Member(factory.apply(" " + (index + 1))));
      }
      return members.get(index);
    }
  }

  /**
   * Space for some channels on one connection. It stays there when that connection is replaced, so
   * that all users fit again after a loss. If the new one has a lower limit, as after an upgrade of
   * the broker, those that no longer fit move on.
   */
  public final class Reservation {
    private final boolean onFirst;
    private int channels;
    private @Nullable Member place;
    private int channelMax;
    private boolean ended;

    private Reservation(int channels, boolean onFirst) {
      this.channels = channels;
      this.onFirst = onFirst;
    }

    /**
     * Returns an open connection that has space for the channels.
     *
     * @param connect such as {@link SharedConnection#get} with a timeout
     */
    public AmqpConnection connect(Function<SharedConnection, AmqpConnection> connect) {
      Member usual;
      synchronized (members) {
        usual = place;
      }
      if (usual != null) {
        AmqpConnection connection = connect.apply(usual.shared);
        if (moveTo(usual, connection)) {
          return connection;
        }
      }
      for (int index = 0; ; index++) {
        Member next = member(index);
        AmqpConnection connection =
            index == 0 ? connect.apply(first) : connectFurther(next.shared, connect);
        if (moveTo(next, connection)) {
          return connection;
        }
        if (onFirst) {
          throw new BrokerException(
              Kind.AT_LIMIT,
              usedUp()
                  + ", and an exclusive queue cannot use another one. Start its consumer first",
              null);
        }
      }
    }

    private AmqpConnection connectFurther(
        SharedConnection further, Function<SharedConnection, AmqpConnection> connect) {
      try {
        return connect.apply(further);
      } catch (BrokerException e) {
        boolean limited = BrokerErrors.isLimitReached(BrokerErrors.closeReason(e));
        throw new BrokerException(
            limited ? Kind.AT_LIMIT : e.kind(),
            usedUp() + ", and another one has failed: " + e.getMessage(),
            e.getCause());
      }
    }

    private String usedUp() {
      synchronized (members) {
        return "the connection has reached its channel_max of " + channelMax;
      }
    }

    /** Returns false if the member has no space. The reservation then has no place. */
    private boolean moveTo(Member member, AmqpConnection connection) {
      synchronized (members) {
        if (ended) {
          throw SharedConnection.closedException();
        }
        channelMax = connection.channelMax();
        return moveTo(member, channels);
      }
    }

    private boolean moveTo(Member member, int wanted) {
      boolean stays = member.equals(place);
      leave();
      channels = wanted;
      int keptFree = Math.min(onFirst ? 1 : channelsForCommands, channelMax / 4);
      // Another connection would have no more space than an empty one.
      boolean fits = member.reserved == 0 || member.reserved + wanted <= channelMax - keptFree;
      if (fits || (onFirst && stays)) {
        member.reserved += wanted;
        place = member;
      }
      return place != null;
    }

    /** Changes the number of channels. Throws if they do not fit, and the caller must connect. */
    public void resize(int wanted) {
      synchronized (members) {
        if (place != null && wanted <= channels) {
          place.reserved -= channels - wanted;
          channels = wanted;
        } else if (place != null && !moveTo(place, wanted)) {
          throw new BrokerException(Kind.AT_LIMIT, usedUp(), null);
        }
      }
    }

    /** Returns whether more than half of the channels of its connection are reserved. */
    public boolean isCrowded() {
      synchronized (members) {
        return place != null && place.reserved > channelMax / 2;
      }
    }

    public ConnectionGroup group() {
      return ConnectionGroup.this;
    }

    /** Can be called more than once. */
    public void close() {
      synchronized (members) {
        ended = true;
        leave();
      }
    }

    private void leave() {
      if (place != null) {
        place.reserved -= channels;
        place = null;
      }
    }
  }
}
