package io.floatvalve.internal.latency;

import java.util.Arrays;

/**
 * Stores the counts of buckets in about one byte for each bucket in use.
 *
 * <p>The bytes are a sequence of numbers. An even number 2n is the count n of the next bucket, and
 * an odd number 2n + 1 skips n empty buckets. So the counts 0, 0, 0, 5, 1 become 7, 10, 2. Each
 * byte holds seven bits of a number, the lowest first, and is negative if more follow.
 */
final class PackedCounts {
  private static final int BITS = 7;
  private static final int MASK = (1 << BITS) - 1;

  private PackedCounts() {}

  /** Goes through the buckets in use, and begins on the lowest. */
  static final class Reader {
    private static final int END = Integer.MAX_VALUE;

    private final byte[] bytes;
    private int position;
    private int bucket = -1;
    private long count;

    Reader(byte[] bytes) {
      this.bytes = bytes;
      advance();
    }

    boolean hasBucket() {
      return bucket != END;
    }

    /** At the end, returns a number above all buckets. */
    int bucket() {
      return bucket;
    }

    long count() {
      return count;
    }

    /** Returns the count of the current or a lower, empty bucket, and moves beyond that bucket. */
    long take(int wanted) {
      if (wanted != bucket) {
        return 0;
      }
      long taken = count;
      advance();
      return taken;
    }

    void advance() {
      if (position == bytes.length) {
        bucket = END;
        return;
      }
      long number = read();
      if ((number & 1) == 1) {
        bucket += (int) (number >> 1);
        number = read();
      }
      bucket++;
      count = number >> 1;
    }

    private long read() {
      byte part = bytes[position++];
      long number = part & MASK;
      for (int shift = BITS; part < 0; shift += BITS) {
        part = bytes[position++];
        number |= (long) (part & MASK) << shift;
      }
      return number;
    }
  }

  /** Takes the buckets in ascending order. */
  static final class Writer {
    private static final int MAX_NUMBER_BYTES = 10;

    private byte[] bytes;
    private int length;
    private int lastBucket = -1;
    private long total;

    Writer(int expectedBytes) {
      bytes = new byte[expectedBytes + 2 * MAX_NUMBER_BYTES];
    }

    /** Ignores a count below 1. */
    void add(int bucket, long count) {
      if (count > 0) {
        int skipped = bucket - lastBucket - 1;
        if (skipped > 0) {
          write(2L * skipped + 1);
        }
        write(2 * count);
        lastBucket = bucket;
        total += count;
      }
    }

    private void write(long number) {
      if (length + MAX_NUMBER_BYTES > bytes.length) {
        bytes = Arrays.copyOf(bytes, 2 * bytes.length);
      }
      long rest = number;
      for (; rest > MASK; rest >>= BITS) {
        bytes[length++] = (byte) (rest | ~MASK);
      }
      bytes[length++] = (byte) rest;
    }

    int lastBucket() {
      return lastBucket;
    }

    long total() {
      return total;
    }

    byte[] toBytes() {
      return Arrays.copyOf(bytes, length);
    }
  }
}
