package io.floatvalve.rabbitmq.internal.connection;

import java.io.IOException;
import java.io.OutputStream;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Buffers the output of a socket, so that one system call sends several messages. Keeps the order
 * of the bytes. Thread-safe.
 *
 * <p>amqp-client itself flushes after the three frames of each publish.
 */
public final class WriteBuffer extends OutputStream {
  /*
   * RabbitMQ's client flushes after each published message. That would be a system call, and often
   * a network packet, for about a hundred bytes. Between `ignoreFlushes` and `allowFlushes`, this
   * class ignores flushes by the calling thread. The frames stay in the buffer until the thread
   * calls `flushAll`, another thread flushes, or the buffer is full.
   *
   * 1. There is one buffer and one lock, so frames keep their order.
   * 2. If another thread flushes, for example to send a heartbeat, the whole buffer is written.
   *    So other threads need not wait for the thread whose flushes are ignored.
   * 3. Flushes are ignored for only one thread at a time. If a second thread calls
   *    `ignoreFlushes`, flushes by the first one take effect again, which only makes it slower.
   *
   * A thread holds the lock while it writes to the socket, to keep the order. Another thread can
   * end a blocked write by closing the socket, which needs no lock.
   */
  private static final int CAPACITY = 64 << 10;

  private final OutputStream out;
  private final ReentrantLock lock = new ReentrantLock();
  private final byte[] buffer = new byte[CAPACITY]; // guarded by lock
  private int count; // guarded by lock
  private final AtomicLong position = new AtomicLong();
  private volatile @Nullable Thread ignoredThread;
  private volatile long writeStartNanos; // 0 while no thread writes to the socket

  WriteBuffer(OutputStream out) {
    this.out = out;
  }

  /**
   * Ignores flushes by the calling thread until {@link #allowFlushes} is called. RabbitMQ's client
   * flushes after each message, which would need one system call per message.
   */
  public void ignoreFlushes() {
    ignoredThread = Thread.currentThread();
  }

  /** Ends the effect of {@link #ignoreFlushes}. Must be called by the same thread. */
  public void allowFlushes() {
    ignoredThread = null;
  }

  @Override
  public void write(int b) throws IOException {
    write(new byte[] {(byte) b}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int offset, int length) throws IOException {
    lock.lock();
    try {
      position.addAndGet(length);
      if (length > CAPACITY - count) {
        writeBufferedBytes();
      }
      if (length >= CAPACITY) {
        writeToSocket(bytes, offset, length);
      } else {
        System.arraycopy(bytes, offset, buffer, count, length);
        count += length;
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void flush() throws IOException {
    if (ignoredThread != Thread.currentThread()) {
      flushAll();
    }
  }

  /** Returns how many bytes were passed to this stream so far. */
  public long position() {
    return position.get();
  }

  /** Writes all buffered bytes. */
  public void flushAll() throws IOException {
    lock.lock();
    try {
      writeBufferedBytes();
      out.flush();
    } finally {
      lock.unlock();
    }
  }

  private void writeBufferedBytes() throws IOException {
    int length = count;
    // The buffer is emptied even if the write fails. Otherwise, a part of the bytes could be sent
    // twice.
    count = 0;
    if (length > 0) {
      writeToSocket(buffer, 0, length);
    }
  }

  private void writeToSocket(byte[] bytes, int offset, int length) throws IOException {
    writeStartNanos = System.nanoTime() | 1;
    try {
      out.write(bytes, offset, length);
    } finally {
      writeStartNanos = 0;
    }
  }

  /** Returns for how long the running write has been blocked; 0 if there is none. */
  long blockedNanos() {
    long start = writeStartNanos;
    return start == 0 ? 0 : System.nanoTime() - start;
  }

  /**
   * Waits until no other thread is writing to the socket. Returns false if a write is still blocked
   * after the timeout.
   */
  boolean acceptsWrites(long timeoutNanos) {
    try {
      if (!lock.tryLock(timeoutNanos, TimeUnit.NANOSECONDS)) {
        return false;
      }
      lock.unlock();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return true;
  }
}
