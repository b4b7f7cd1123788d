package io.floatvalve.testkit;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.LongString;
import com.rabbitmq.client.impl.AMQContentHeader;
import com.rabbitmq.client.impl.AMQImpl;
import com.rabbitmq.client.impl.Frame;
import com.rabbitmq.client.impl.LongStringHelper;
import com.rabbitmq.client.impl.Method;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * An AMQP 0-9-1 server in this JVM. A test decides how the server answers. So the server can do
 * what real brokers rarely do: confirm messages late, out of order, together or never, return
 * messages, close channels, and block connections.
 *
 * <p>By default, the server confirms every message immediately, and accepts every declaration. It
 * has no queues: a consumer receives only what the test sends with {@link ServerChannel#deliver}.
 * The server accepts all credentials and virtual hosts. It sends heartbeats, and closes a
 * connection if nothing arrives for two heartbeat intervals. After an unknown method, it closes the
 * connection with reply code 540.
 *
 * <p>Thread-safe. A new script applies immediately, also to open connections. Needs amqp-client on
 * the class path, which encodes and decodes the frames.
 */
public final class ScriptedAmqpServer implements AutoCloseable {
  /** Decides how the server answers a published message. */
  @FunctionalInterface
  public interface Script {
    /** Confirms every message, in order. This is the default. */
    Script CONFIRM = (channel, publish) -> channel.ack(publish.sequence(), false);

    /**
     * Does not answer messages. The test itself can call {@link ServerChannel#ack} or {@link
     * ServerChannel#nack}.
     */
    Script SILENCE = (channel, publish) -> {};

    /**
     * Called for each complete message on a channel in confirm mode. Runs on the thread that reads
     * from the connection, so the server reads nothing else until this method returns. An exception
     * closes the connection with reply code 541.
     */
    void onPublish(ServerChannel channel, Publish publish);
  }

  private static final int FRAME_MAX = 131_072;
  private static final int FRAME_OVERHEAD_BYTES = 8;
  private static final int CHANNEL_MAX = 2_047;
  private static final int HEARTBEAT_SECONDS = 60;
  private static final int PROTOCOL_HEADER_BYTES = 8;
  private static final LongString NOTHING = LongStringHelper.asLongString("");

  private final ServerSocket server;
  private final Set<ClientConnection> connections = ConcurrentHashMap.newKeySet();
  private final Set<String> missing = ConcurrentHashMap.newKeySet();
  private final AtomicInteger accepted = new AtomicInteger();
  private final AtomicInteger generatedNames = new AtomicInteger();
  private volatile Script script = Script.CONFIRM;
  private volatile boolean closed;
  private volatile boolean refusing;
  private volatile boolean confirmsAnswered = true;
  private volatile String version = "0";
  private final AtomicInteger confirmSelects = new AtomicInteger();
  private final Object lock = new Object();
  // The fields below are guarded by lock.
  private final List<Publish> publishes = new ArrayList<>();
  private @Nullable ServerChannel lastPublisher;
  private @Nullable ServerChannel lastConsumer;
  private final Map<String, ServerChannel> consumersByQueue = new HashMap<>();
  private boolean reading = true;

  private ScriptedAmqpServer() throws IOException {
    server = FreePorts.listen();
    startThread("accept", this::acceptConnections);
  }

  /**
   * Starts a server on a free port of 127.0.0.1.
   *
   * @throws IOException if no port is free
   */
  public static ScriptedAmqpServer start() throws IOException {
    return new ScriptedAmqpServer();
  }

  /** Returns the host to connect to: 127.0.0.1. */
  public String host() {
    return "127.0.0.1";
  }

  /** Returns the port to connect to. */
  public int port() {
    return server.getLocalPort();
  }

  /** Returns the address to connect to, with credentials. */
  public String uri() {
    return "amqp://guest:guest@" + host() + ":" + port();
  }

  /** Sets how the server answers messages that it receives from now on. */
  public ScriptedAmqpServer script(Script next) {
    script = next;
    return this;
  }

  /**
   * Deletes the queue or exchange with this name. A passive declaration, or a publish to the
   * exchange, then closes the channel with 404. A normal declaration creates it again.
   */
  public ScriptedAmqpServer delete(String name) {
    missing.add(name);
    return this;
  }

  /** Sets whether the server refuses all logins from now on, with reply code 403. */
  public ScriptedAmqpServer refuseLogins(boolean refuse) {
    refusing = refuse;
    return this;
  }

  /** Sets whether the server answers {@code confirm.select} from now on. */
  public ScriptedAmqpServer answerConfirmSelects(boolean answer) {
    confirmsAnswered = answer;
    return this;
  }

  /** Sends {@code connection.blocked} on all connections. The server still reads from them. */
  public void blockConnections(String reason) {
    connections.forEach(each -> each.sendIfOpen(0, new AMQImpl.Connection.Blocked(reason)));
  }

  /** Sends {@code connection.unblocked} on all connections. */
  public void unblockConnections() {
    connections.forEach(each -> each.sendIfOpen(0, new AMQImpl.Connection.Unblocked()));
  }

  /**
   * Stops reading from all connections, as RabbitMQ does with publishers during a memory alarm. The
   * client's writes block when the socket buffers are full. The server still sends heartbeats. It
   * may read one more frame from each connection.
   */
  public void stopReading() {
    synchronized (lock) {
      reading = false;
    }
  }

  /** Continues reading after {@link #stopReading}. */
  public void resumeReading() {
    synchronized (lock) {
      reading = true;
      lock.notifyAll();
    }
  }

  /** Closes all connections with {@code connection.close} and this reply code, such as 320. */
  public void closeConnections(int replyCode, String replyText) {
    connections.forEach(each -> each.sendConnectionClose(replyCode, replyText));
  }

  /** Resets all connections. */
  public void dropConnections() {
    connections.forEach(ClientConnection::reset);
  }

  /** Returns how many connections are open. */
  public int connections() {
    return connections.size();
  }

  /** Returns how many {@code confirm.select} the server has received, including unanswered ones. */
  public int confirmSelects() {
    return confirmSelects.get();
  }

  /** Returns how many channels are open on all connections. */
  public int channels() {
    return connections.stream()
        .filter(client -> client.open)
        .mapToInt(client -> client.channels.size())
        .sum();
  }

  /** Returns how many connections were opened so far. */
  public int accepted() {
    return accepted.get();
  }

  /** Returns all messages that were published so far, in the order of their arrival. */
  public List<Publish> publishes() {
    synchronized (lock) {
      return List.copyOf(publishes);
    }
  }

  /** Removes all messages from {@link #publishes}. Does not reset the delivery tags. */
  public void clear() {
    synchronized (lock) {
      publishes.clear();
    }
  }

  /**
   * Waits until this many messages were published, and returns them.
   *
   * @throws IllegalStateException if fewer arrive within the limit
   */
  public List<Publish> awaitPublishes(int count, Duration limit) throws InterruptedException {
    synchronized (lock) {
      awaitCondition(() -> publishes.size() >= count, limit, count + " messages");
      return List.copyOf(publishes);
    }
  }

  /**
   * Returns the channel that was most recently switched to confirm mode. If there is none, or if it
   * is closed, waits for the next one.
   *
   * @throws IllegalStateException if there is none within the limit
   */
  public ServerChannel awaitPublisher(Duration limit) throws InterruptedException {
    synchronized (lock) {
      awaitCondition(() -> publisher().isPresent(), limit, "channel in confirm mode");
      return publisher().orElseThrow();
    }
  }

  /**
   * Returns the channel of the latest {@code basic.consume}. If there is none, or if it is closed,
   * waits for the next one.
   *
   * @throws IllegalStateException if there is none within the limit
   */
  public ServerChannel awaitConsumer(Duration limit) throws InterruptedException {
    synchronized (lock) {
      awaitCondition(() -> consumer().isPresent(), limit, "channel with a consumer");
      return consumer().orElseThrow();
    }
  }

  /**
   * Returns the channel that consumes from this queue. Waits until there is one, but not longer
   * than the limit.
   */
  public ServerChannel awaitConsumer(String queue, Duration limit) throws InterruptedException {
    synchronized (lock) {
      awaitCondition(
          () -> consumersByQueue.containsKey(queue), limit, "channel with a consumer of " + queue);
      return Objects.requireNonNull(consumersByQueue.get(queue));
    }
  }

  private Optional<ServerChannel> consumer() {
    synchronized (lock) {
      return Optional.ofNullable(lastConsumer).filter(ServerChannel::isOpen);
    }
  }

  /** Sets the version of the broker that the server reports to clients. */
  public ScriptedAmqpServer version(String text) {
    version = text;
    return this;
  }

  /** Resets every connection and closes the port. Closing again does nothing. */
  @Override
  public void close() {
    closed = true;
    resumeReading();
    try {
      server.close();
    } catch (IOException e) {
      // the port is closed even if close() fails
    }
    dropConnections();
  }

  private Optional<ServerChannel> publisher() {
    synchronized (lock) {
      return Optional.ofNullable(lastPublisher).filter(ServerChannel::isOpen);
    }
  }

  private interface Condition {
    boolean holds();
  }

  private void awaitCondition(Condition condition, Duration limit, String what)
      throws InterruptedException {
    long deadline = System.nanoTime() + limit.toNanos();
    synchronized (lock) {
      while (!condition.holds()) {
        long leftMillis = (deadline - System.nanoTime()) / 1_000_000;
        if (leftMillis <= 0) {
          throw new IllegalStateException(
              "no %s after %s; messages published so far: %s"
                  .formatted(what, limit, publishes.size()));
        }
        lock.wait(leftMillis);
      }
    }
  }

  private void acceptConnections() {
    while (true) {
      try {
        Socket socket = server.accept();
        int number = accepted.incrementAndGet();
        ClientConnection client = new ClientConnection(number, socket);
        connections.add(client);
        if (closed) {
          client.reset();
        }
        startThread("read-" + number, client::read);
      } catch (IOException e) {
        return; // the server was closed
      }
    }
  }

  private void awaitResumedReading() throws InterruptedException {
    synchronized (lock) {
      while (!reading) {
        lock.wait();
      }
    }
  }

  private static void startThread(String name, Runnable work) {
    Thread thread = new Thread(work, "scripted-client-" + name);
    thread.setDaemon(true);
    thread.start();
  }

  /** A message that a client published. Immutable. */
  public static final class Publish {
    private final int connection;
    private final int channel;
    private final long sequence;
    private final AMQImpl.Basic.Publish method;
    private final BasicProperties properties;
    private final byte[] body;

    private Publish(
        ServerChannel from,
        long sequence,
        AMQImpl.Basic.Publish method,
        BasicProperties properties,
        byte[] body) {
      this.connection = from.connection();
      this.channel = from.number();
      this.sequence = sequence;
      this.method = method;
      this.properties = properties;
      this.body = body;
    }

    /** Returns the number of the client's connection. The first connection has number 1. */
    public int connection() {
      return connection;
    }

    /** Returns the number of the channel on its connection. */
    public int channel() {
      return channel;
    }

    /**
     * Returns the delivery tag with which the server confirms this message: 1 for the first message
     * of a channel, 0 if the channel is not in confirm mode.
     */
    public long sequence() {
      return sequence;
    }

    /** Returns the name of the exchange, empty for the default one. */
    public String exchange() {
      return method.getExchange();
    }

    /** Returns the routing key. */
    public String routingKey() {
      return method.getRoutingKey();
    }

    /** Returns the mandatory flag: whether the message must be returned if no queue receives it. */
    public boolean mandatory() {
      return method.getMandatory();
    }

    /** Returns the properties as they were sent. */
    public BasicProperties properties() {
      return properties;
    }

    /** Returns a copy of the body. */
    public byte[] body() {
      return body.clone();
    }

    @Override
    public String toString() {
      return "Publish["
          + connection
          + "/"
          + channel
          + " #"
          + sequence
          + " "
          + exchange()
          + "/"
          + routingKey()
          + " "
          + body.length
          + " bytes]";
    }
  }

  /**
   * A channel that a client has opened. Its methods send exactly what the test requests, even if a
   * real broker would never send it. They throw {@link IllegalStateException} after the connection
   * was closed. Thread-safe.
   */
  public static final class ServerChannel {
    private final ClientConnection client;
    private final int number;
    private volatile boolean open = true;
    private volatile boolean confirming;
    private volatile String consumerTag = "";
    // The fields below are only used by the thread that reads the connection.
    private long sequence;
    private AMQImpl.Basic.@Nullable Publish incoming;
    private @Nullable BasicProperties properties;
    private long bodySize;
    private final ByteArrayOutputStream body = new ByteArrayOutputStream();

    private ServerChannel(ClientConnection client, int number) {
      this.client = client;
      this.number = number;
    }

    /** Returns the number of the client's connection. The first connection has number 1. */
    public int connection() {
      return client.number;
    }

    /** Returns the number of the channel on its connection. */
    public int number() {
      return number;
    }

    /** Returns whether the channel and its connection are open. */
    public boolean isOpen() {
      return open && client.open;
    }

    /** Returns whether the client has sent {@code confirm.select}. */
    public boolean confirming() {
      return confirming;
    }

    /**
     * Confirms published messages with {@code basic.ack}.
     *
     * @param tag the delivery tag. With 0 and {@code multiple}, all messages so far are confirmed
     * @param multiple whether to confirm all messages up to the tag
     */
    public void ack(long tag, boolean multiple) {
      client.send(number, new AMQImpl.Basic.Ack(tag, multiple));
    }

    /**
     * Refuses published messages with {@code basic.nack}. Sets the {@code requeue} flag, as
     * RabbitMQ does. The arguments are those of {@link #ack}.
     */
    public void nack(long tag, boolean multiple) {
      client.send(number, new AMQImpl.Basic.Nack(tag, multiple, true));
    }

    /**
     * Sends a published message back to the client with {@code basic.return}. Does not confirm it.
     */
    public void returnMessage(Publish publish, int replyCode, String replyText) {
      returnMessage(publish, replyCode, replyText, publish.properties());
    }

    /**
     * Sends a published message back to the client without its headers, but with its other
     * properties.
     */
    public void returnWithoutHeaders(Publish publish, int replyCode, String replyText) {
      returnMessage(
          publish, replyCode, replyText, publish.properties().builder().headers(null).build());
    }

    /** Sends a published message back to the client with these properties instead of its own. */
    public void returnMessage(
        Publish publish, int replyCode, String replyText, BasicProperties properties) {
      Method method =
          new AMQImpl.Basic.Return(replyCode, replyText, publish.exchange(), publish.routingKey());
      client.send(number, method, properties, publish.body);
    }

    /** Returns the tag of the latest consumer on this channel, or an empty string. */
    public String consumerTag() {
      return consumerTag;
    }

    /** Sends these bytes unchanged. They may be invalid frames. */
    public void sendBytes(byte[] bytes) {
      client.sendBytes(bytes);
    }

    /**
     * Delivers a message to a consumer, even if the prefetch count does not allow it.
     *
     * @param tag the delivery tag
     */
    public void deliver(
        String consumerTag,
        long tag,
        boolean redelivered,
        String routingKey,
        BasicProperties properties,
        byte[] body) {
      Method method = new AMQImpl.Basic.Deliver(consumerTag, tag, redelivered, "", routingKey);
      client.send(number, method, properties, body.clone());
    }

    /**
     * Closes the channel with a reply code, such as 406. As a real broker does, the server then
     * ignores this channel until the client has confirmed the close.
     */
    public void close(int replyCode, String replyText) {
      open = false;
      client.send(number, new AMQImpl.Channel.Close(replyCode, replyText, 0, 0));
    }

    @Override
    public String toString() {
      return "ServerChannel[" + connection() + "/" + number + "]";
    }
  }

  /** A connection of a client to this server. */
  private final class ClientConnection {
    /*
     * One thread reads. Every thread can write, but must hold writeLock, so that frames are not
     * mixed. A write blocks if the client does not read, and some tests need that. The reading
     * thread flushes its answers only when there is nothing more to read.
     */
    final int number;
    volatile boolean open = true;
    private final Socket socket;
    private final Map<Integer, ServerChannel> channels = new ConcurrentHashMap<>();
    private final Object writeLock = new Object();
    private volatile @Nullable DataOutputStream out;
    private volatile @Nullable Thread reader;
    private int frameMax = FRAME_MAX;
    private volatile boolean closing;

    ClientConnection(int number, Socket socket) {
      this.number = number;
      this.socket = socket;
    }

    void read() {
      reader = Thread.currentThread();
      try {
        socket.setTcpNoDelay(true);
        DataInputStream in =
            new DataInputStream(new BufferedInputStream(socket.getInputStream(), 65_536));
        out = new DataOutputStream(new BufferedOutputStream(socket.getOutputStream(), 65_536));
        in.readFully(new byte[PROTOCOL_HEADER_BYTES]);
        send(0, connectionStart());
        boolean hasMore = true;
        while (hasMore) {
          if (in.available() == 0) {
            flush();
          }
          awaitResumedReading();
          Frame frame = Frame.readFrom(in, () -> Integer.MAX_VALUE);
          // The frame is null if nothing was received for two heartbeat intervals.
          hasMore = frame != null && handle(frame);
        }
        flush();
      } catch (IOException | ConnectionClosed e) {
        // the connection was closed or reset
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      } finally {
        closeSocket();
      }
    }

    private void closeSocket() {
      open = false;
      connections.remove(this);
      try {
        socket.close();
      } catch (IOException e) {
        // the socket is closed even if close() fails
      }
    }

    void reset() {
      open = false;
      try {
        socket.setSoLinger(true, 0);
      } catch (IOException e) {
        // the socket is already closed
      }
      closeSocket();
    }

    void send(int channel, Method method) {
      send(channel, method, null, new byte[0]);
    }

    void send(int channel, Method method, @Nullable AMQContentHeader header, byte[] body) {
      try {
        synchronized (writeLock) {
          DataOutputStream to = out;
          if (to == null || !open) {
            throw new ConnectionClosed(number, null);
          }
          method.toFrame(channel).writeTo(to);
          if (header != null) {
            header.toFrame(channel, body.length).writeTo(to);
            int most = frameMax - FRAME_OVERHEAD_BYTES;
            for (int offset = 0; offset < body.length; offset += most) {
              int length = Math.min(most, body.length - offset);
              Frame.fromBodyFragment(channel, ByteBuffer.wrap(body), offset, length).writeTo(to);
            }
          }
          if (Thread.currentThread() != reader) {
            to.flush();
          }
        }
      } catch (IOException e) {
        throw new ConnectionClosed(number, e);
      }
    }

    void sendBytes(byte[] bytes) {
      try {
        synchronized (writeLock) {
          DataOutputStream to = out;
          if (to == null || !open) {
            throw new ConnectionClosed(number, null);
          }
          to.write(bytes);
          to.flush();
        }
      } catch (IOException e) {
        throw new ConnectionClosed(number, e);
      }
    }

    /** Sends a method. Does nothing if the connection is closed, or not open yet. */
    void sendIfOpen(int channel, Method method) {
      try {
        send(channel, method);
      } catch (ConnectionClosed e) {
        // the connection was closed
      }
    }

    void sendConnectionClose(int replyCode, String replyText) {
      closing = true;
      sendIfOpen(0, new AMQImpl.Connection.Close(replyCode, replyText, 0, 0));
    }

    private void flush() throws IOException {
      synchronized (writeLock) {
        DataOutputStream to = out;
        if (to != null) {
          to.flush();
        }
      }
    }

    private Method connectionStart() {
      Map<String, Object> capabilities = new HashMap<>();
      for (String each :
          List.of(
              "publisher_confirms",
              "basic.nack",
              "consumer_cancel_notify",
              "connection.blocked",
              "authentication_failure_close",
              "per_consumer_qos",
              "exchange_exchange_bindings")) {
        capabilities.put(each, true);
      }
      return new AMQImpl.Connection.Start(
          0,
          9,
          Map.of("product", "ScriptedAmqpServer", "version", version, "capabilities", capabilities),
          LongStringHelper.asLongString("PLAIN AMQPLAIN"),
          LongStringHelper.asLongString("en_US"));
    }

    /** Handles a frame. Returns false if the frame closes the connection. */
    private boolean handle(Frame frame) throws IOException {
      int id = frame.getChannel();
      if (frame.getType() == AMQP.FRAME_METHOD) {
        Method method = AMQImpl.readMethodFrom(frame.getInputStream());
        if (id == 0) {
          return handleConnectionMethod(method);
        }
        if (!closing) {
          handleChannelMethod(id, method);
        }
      } else if (frame.getType() != AMQP.FRAME_HEARTBEAT) {
        ServerChannel channel = channels.get(id);
        if (!closing && channel != null && channel.open) {
          handleHeaderOrBody(channel, frame);
        }
      }
      return true;
    }

    private boolean handleConnectionMethod(Method method) throws IOException {
      if (method instanceof AMQImpl.Connection.StartOk) {
        if (refusing) {
          sendConnectionClose(403, "ACCESS_REFUSED - login was refused");
        } else {
          send(0, new AMQImpl.Connection.Tune(CHANNEL_MAX, FRAME_MAX, HEARTBEAT_SECONDS));
        }
      } else if (method instanceof AMQImpl.Connection.TuneOk tuned) {
        frameMax = tuned.getFrameMax() > 0 ? tuned.getFrameMax() : FRAME_MAX;
        if (tuned.getHeartbeat() > 0) {
          socket.setSoTimeout(2_000 * tuned.getHeartbeat());
          startThread("heartbeat-" + number, () -> sendHeartbeats(tuned.getHeartbeat()));
        }
      } else if (method instanceof AMQImpl.Connection.Open) {
        send(0, new AMQImpl.Connection.OpenOk(""));
      } else if (method instanceof AMQImpl.Connection.Close) {
        send(0, new AMQImpl.Connection.CloseOk());
        return false;
      } else {
        return !(method instanceof AMQImpl.Connection.CloseOk);
      }
      return true;
    }

    private void sendHeartbeats(int seconds) {
      try {
        while (open) {
          Thread.sleep(500L * seconds);
          synchronized (writeLock) {
            DataOutputStream to = out;
            if (to != null && open) {
              new Frame(AMQP.FRAME_HEARTBEAT, 0).writeTo(to);
              to.flush();
            }
          }
        }
      } catch (IOException e) {
        // the connection was closed
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private void handleChannelMethod(int id, Method method) {
      ServerChannel channel = channels.get(id);
      if (method instanceof AMQImpl.Channel.Open) {
        channels.put(id, new ServerChannel(this, id));
        send(id, new AMQImpl.Channel.OpenOk(NOTHING));
      } else if (channel == null) {
        sendConnectionClose(504, "CHANNEL_ERROR - expected 'channel.open'");
      } else if (method instanceof AMQImpl.Channel.CloseOk) {
        channels.remove(id);
      } else if (method instanceof AMQImpl.Channel.Close) {
        channel.open = false;
        channels.remove(id);
        send(id, new AMQImpl.Channel.CloseOk());
      } else if (!channel.open) {
        return; // The client has not confirmed yet that the server closed the channel.
      } else if (method instanceof AMQImpl.Basic.Publish publish) {
        channel.incoming = publish;
        channel.properties = null;
        channel.body.reset();
      } else if (method instanceof AMQImpl.Confirm.Select select) {
        confirmSelects.incrementAndGet();
        if (!confirmsAnswered) {
          return;
        }
        channel.confirming = true;
        synchronized (lock) {
          lastPublisher = channel;
          lock.notifyAll();
        }
        answerUnlessNowait(id, select.getNowait(), new AMQImpl.Confirm.SelectOk());
      } else {
        handleQueueOrExchangeMethod(channel, method);
      }
    }

    private void handleQueueOrExchangeMethod(ServerChannel channel, Method method) {
      int id = channel.number;
      if (method instanceof AMQImpl.Queue.Declare declare) {
        String name = declare.getQueue();
        if (name.isEmpty()) {
          name = "amq.gen-" + generatedNames.incrementAndGet();
        }
        if (checkExists(channel, "queue", name, declare.getPassive())) {
          answerUnlessNowait(id, declare.getNowait(), new AMQImpl.Queue.DeclareOk(name, 0, 0));
        }
      } else if (method instanceof AMQImpl.Exchange.Declare declare) {
        if (checkExists(channel, "exchange", declare.getExchange(), declare.getPassive())) {
          answerUnlessNowait(id, declare.getNowait(), new AMQImpl.Exchange.DeclareOk());
        }
      } else if (method instanceof AMQImpl.Exchange.Unbind unbind) {
        answerUnlessNowait(id, unbind.getNowait(), new AMQImpl.Exchange.UnbindOk());
      } else if (method instanceof AMQImpl.Queue.Bind bind) {
        answerUnlessNowait(id, bind.getNowait(), new AMQImpl.Queue.BindOk());
      } else if (method instanceof AMQImpl.Queue.Unbind) {
        answerUnlessNowait(id, false, new AMQImpl.Queue.UnbindOk());
      } else if (method instanceof AMQImpl.Queue.Purge purge) {
        answerUnlessNowait(id, purge.getNowait(), new AMQImpl.Queue.PurgeOk(0));
      } else if (method instanceof AMQImpl.Queue.Delete delete) {
        answerUnlessNowait(id, delete.getNowait(), new AMQImpl.Queue.DeleteOk(0));
      } else if (method instanceof AMQImpl.Exchange.Delete delete) {
        answerUnlessNowait(id, delete.getNowait(), new AMQImpl.Exchange.DeleteOk());
      } else if (method instanceof AMQImpl.Exchange.Bind bind) {
        answerUnlessNowait(id, bind.getNowait(), new AMQImpl.Exchange.BindOk());
      } else if (method instanceof AMQImpl.Exchange.Unbind unbind) {
        answerUnlessNowait(id, unbind.getNowait(), new AMQImpl.Exchange.UnbindOk());
      } else {
        handleConsumerMethod(channel, method);
      }
    }

    private void handleConsumerMethod(ServerChannel channel, Method method) {
      int id = channel.number;
      if (method instanceof AMQImpl.Channel.Flow) {
        answerUnlessNowait(id, false, new AMQImpl.Channel.FlowOk(true));
      } else if (method instanceof AMQImpl.Basic.Qos) {
        answerUnlessNowait(id, false, new AMQImpl.Basic.QosOk());
      } else if (method instanceof AMQImpl.Basic.Consume consume) {
        String tag = consume.getConsumerTag();
        if (tag.isEmpty()) {
          tag = "amq.ctag-" + generatedNames.incrementAndGet();
        }
        if (checkExists(channel, "queue", consume.getQueue(), true)) {
          answerUnlessNowait(id, consume.getNowait(), new AMQImpl.Basic.ConsumeOk(tag));
          channel.consumerTag = tag;
          synchronized (lock) {
            lastConsumer = channel;
            consumersByQueue.put(consume.getQueue(), channel);
            lock.notifyAll();
          }
        }
      } else if (method instanceof AMQImpl.Basic.Cancel cancel) {
        answerUnlessNowait(
            id, cancel.getNowait(), new AMQImpl.Basic.CancelOk(cancel.getConsumerTag()));
      } else if (method instanceof AMQImpl.Basic.Get) {
        answerUnlessNowait(id, false, new AMQImpl.Basic.GetEmpty(""));
      } else if (!(method instanceof AMQImpl.Basic.Ack
          || method instanceof AMQImpl.Basic.Nack
          || method instanceof AMQImpl.Basic.Reject)) {
        sendConnectionClose(540, "NOT_IMPLEMENTED - " + method.protocolMethodName());
      }
    }

    private void answerUnlessNowait(int channel, boolean nowait, Method method) {
      if (!nowait) {
        send(channel, method);
      }
    }

    private boolean checkExists(ServerChannel channel, String kind, String name, boolean passive) {
      if (!passive) {
        missing.remove(name);
        return true;
      }
      if (!missing.contains(name)) {
        return true;
      }
      channel.close(404, "NOT_FOUND - no " + kind + " '" + name + "' in vhost '/'");
      return false;
    }

    private void handleHeaderOrBody(ServerChannel channel, Frame frame) throws IOException {
      AMQImpl.Basic.Publish method = channel.incoming;
      if (method == null) {
        sendConnectionClose(505, "UNEXPECTED_FRAME - content without a publish");
        return;
      }
      if (frame.getType() == AMQP.FRAME_HEADER) {
        AMQContentHeader header = AMQImpl.readContentHeaderFrom(frame.getInputStream());
        channel.properties = header instanceof BasicProperties basic ? basic : null;
        channel.bodySize = header.getBodySize();
      } else {
        channel.body.writeBytes(frame.getPayload());
      }
      BasicProperties properties = channel.properties;
      if (properties != null && channel.body.size() >= channel.bodySize) {
        channel.incoming = null;
        receivePublish(channel, method, properties);
      }
    }

    private void receivePublish(
        ServerChannel channel, AMQImpl.Basic.Publish method, BasicProperties properties) {
      String exchange = method.getExchange();
      if (!exchange.isEmpty() && !checkExists(channel, "exchange", exchange, true)) {
        return;
      }
      long sequence = channel.confirming ? ++channel.sequence : 0;
      Publish publish =
          new Publish(channel, sequence, method, properties, channel.body.toByteArray());
      Script current;
      synchronized (lock) {
        // The test may set another script as soon as it is notified of the message.
        current = script;
        publishes.add(publish);
        lock.notifyAll();
      }
      if (channel.confirming) {
        try {
          current.onPublish(channel, publish);
        } catch (ConnectionClosed e) {
          throw e;
        } catch (RuntimeException e) {
          sendConnectionClose(541, "INTERNAL_ERROR - the script failed: " + e);
        }
      }
    }
  }

  private static final class ConnectionClosed extends IllegalStateException {
    private static final long serialVersionUID = 1;

    ConnectionClosed(int connection, @Nullable IOException cause) {
      super("connection " + connection + " of the scripted server was closed", cause);
    }
  }
}
