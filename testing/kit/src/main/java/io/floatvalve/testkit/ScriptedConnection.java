package io.floatvalve.testkit;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.LongString;
import com.rabbitmq.client.impl.AMQContentHeader;
import com.rabbitmq.client.impl.AMQImpl;
import com.rabbitmq.client.impl.Frame;
import com.rabbitmq.client.impl.LongStringHelper;
import com.rabbitmq.client.impl.Method;
import io.floatvalve.testkit.ScriptedAmqpServer.Publish;
import io.floatvalve.testkit.ScriptedAmqpServer.Script;
import io.floatvalve.testkit.ScriptedAmqpServer.ServerChannel;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** A connection to a {@link ScriptedAmqpServer}. It reads the frames of the client and replies. */
final class ScriptedConnection {
  /*
   * One thread reads. Every thread can write, but must hold writeLock, so that frames are not
   * mixed. A write blocks if the client does not read, and some tests need that. The reading
   * thread flushes its answers only when there is nothing more to read.
   */
  private static final int FRAME_MAX = 131_072;
  private static final int FRAME_OVERHEAD_BYTES = 8;
  private static final int CHANNEL_MAX = 2_047;
  private static final int HEARTBEAT_SECONDS = 60;
  private static final int PROTOCOL_HEADER_BYTES = 8;
  private static final LongString NOTHING = LongStringHelper.asLongString("");

  final int number;
  private final ScriptedAmqpServer server;
  volatile boolean open = true;
  private final Socket socket;
  final Map<Integer, ServerChannel> channels = new ConcurrentHashMap<>();
  private final Object writeLock = new Object();
  private volatile @Nullable DataOutputStream out;
  private volatile @Nullable Thread reader;
  private int frameMax = FRAME_MAX;
  private volatile boolean closing;

  ScriptedConnection(ScriptedAmqpServer server, int number, Socket socket) {
    this.server = server;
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
        server.awaitResumedReading();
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
    server.connections.remove(this);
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
        Map.of(
            "product",
            "ScriptedAmqpServer",
            "platform",
            "Erlang/OTP", // so that clients treat it like RabbitMQ
            "version",
            server.version,
            "capabilities",
            capabilities),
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
      if (server.refusing) {
        sendConnectionClose(403, "ACCESS_REFUSED - login was refused");
      } else {
        send(0, new AMQImpl.Connection.Tune(CHANNEL_MAX, FRAME_MAX, HEARTBEAT_SECONDS));
      }
    } else if (method instanceof AMQImpl.Connection.TuneOk tuned) {
      frameMax = tuned.getFrameMax() > 0 ? tuned.getFrameMax() : FRAME_MAX;
      if (tuned.getHeartbeat() > 0) {
        socket.setSoTimeout(2_000 * tuned.getHeartbeat());
        ScriptedAmqpServer.startThread(
            "heartbeat-" + number, () -> sendHeartbeats(tuned.getHeartbeat()));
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
      server.confirmSelects.incrementAndGet();
      if (!server.confirmsAnswered) {
        return;
      }
      channel.confirming = true;
      server.recordPublisher(channel);
      answerUnlessNowait(id, select.getNowait(), new AMQImpl.Confirm.SelectOk());
    } else {
      handleQueueOrExchangeMethod(channel, method);
    }
  }

  private void handleQueueOrExchangeMethod(ServerChannel channel, Method method) {
    int id = channel.number();
    if (method instanceof AMQImpl.Queue.Declare declare) {
      String name = declare.getQueue();
      if (name.isEmpty()) {
        name = "amq.gen-" + server.generatedNames.incrementAndGet();
      }
      if (checkExists(channel, "queue", name, declare.getPassive())) {
        answerUnlessNowait(id, declare.getNowait(), new AMQImpl.Queue.DeclareOk(name, 0, 0));
      }
    } else if (method instanceof AMQImpl.Exchange.Declare declare) {
      if (checkExists(channel, "exchange", declare.getExchange(), declare.getPassive())) {
        answerUnlessNowait(id, declare.getNowait(), new AMQImpl.Exchange.DeclareOk());
      }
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
    int id = channel.number();
    if (method instanceof AMQImpl.Channel.Flow) {
      answerUnlessNowait(id, false, new AMQImpl.Channel.FlowOk(true));
    } else if (method instanceof AMQImpl.Basic.Qos) {
      answerUnlessNowait(id, false, new AMQImpl.Basic.QosOk());
    } else if (method instanceof AMQImpl.Basic.Consume consume) {
      String tag = consume.getConsumerTag();
      if (tag.isEmpty()) {
        tag = "amq.ctag-" + server.generatedNames.incrementAndGet();
      }
      if (checkExists(channel, "queue", consume.getQueue(), true)) {
        answerUnlessNowait(id, consume.getNowait(), new AMQImpl.Basic.ConsumeOk(tag));
        channel.consumerTag = tag;
        server.recordConsumer(consume.getQueue(), channel);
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
      server.missing.remove(name);
      return true;
    }
    if (!server.missing.contains(name)) {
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
    Script current = server.recordPublish(publish);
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

  private static final class ConnectionClosed extends IllegalStateException {
    private static final long serialVersionUID = 1;

    ConnectionClosed(int connection, @Nullable IOException cause) {
      super("connection " + connection + " of the scripted server was closed", cause);
    }
  }
}
