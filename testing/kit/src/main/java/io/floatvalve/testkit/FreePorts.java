package io.floatvalve.testkit;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.SocketAddress;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Finds free ports on 127.0.0.1 that are never used for outgoing connections. Otherwise, a client
 * could occupy the port of a broker that restarts.
 */
public final class FreePorts {
  private static final int FIRST = 10_000;

  /**
   * {@link #find} returns ports below this one. {@link #listen()} uses this port and those above.
   */
  private static final int FIRST_TO_LISTEN = 20_000;

  private static final int END = 32_000;
  private static final int TRIES = 1_000;

  /**
   * This process reserves a TCP port by opening the UDP port with the same number. Other test
   * processes then choose another port. The reservation ends with the process.
   */
  private static final Queue<DatagramSocket> RESERVED = new ConcurrentLinkedQueue<>();

  private FreePorts() {}

  /** Returns different ports that are free now, and that no other test process gets. */
  public static List<Integer> find(int count) throws IOException {
    List<ServerSocket> sockets = new ArrayList<>();
    try {
      while (sockets.size() < count) {
        ServerSocket socket = listen(FIRST, FIRST_TO_LISTEN);
        if (reserve(socket.getLocalPort())) {
          sockets.add(socket);
        } else {
          socket.close();
        }
      }
      return sockets.stream().map(ServerSocket::getLocalPort).toList();
    } finally {
      for (ServerSocket socket : sockets) {
        socket.close();
      }
    }
  }

  private static boolean reserve(int port) {
    try {
      RESERVED.add(new DatagramSocket(port, InetAddress.getLoopbackAddress()));
      return true;
    } catch (SocketException e) {
      return false;
    }
  }

  /** Listens on a free port. */
  static ServerSocket listen() throws IOException {
    return listen(FIRST_TO_LISTEN, END);
  }

  private static ServerSocket listen(int first, int end) throws IOException {
    for (int tries = 0; ; tries++) {
      try {
        return listen(ThreadLocalRandom.current().nextInt(first, end));
      } catch (IOException e) {
        if (tries == TRIES) {
          throw e;
        }
      }
    }
  }

  /** Listens on a port of the loopback address. */
  static ServerSocket listen(int port) throws IOException {
    return listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
  }

  static ServerSocket listen(SocketAddress address) throws IOException {
    ServerSocket socket = new ServerSocket();
    try {
      socket.setReuseAddress(true);
      socket.setReceiveBufferSize(FaultProxy.SOCKET_BUFFER_BYTES);
      socket.bind(address, 50);
      return socket;
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }
}
