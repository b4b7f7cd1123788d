package io.floatvalve.benchmarks.idle;

import io.floatvalve.benchmarks.CpuTime;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** A process with a consumer and a publisher for each of some queues or topics. */
final class IdleService {

  /** Begins the last line, which has the seconds of the start and the idle share in percent. */
  static final String RESULT = "result ";

  private final Clients clients;

  private IdleService(String url, boolean deadLetters, List<String> names) {
    clients = new Clients(url, deadLetters, names);
  }

  /**
   * Takes the library, the URL, the seconds to wait, those to measure, two flags, and the names.
   */
  public static void main(String[] args) {
    try {
      new IdleService(args[1], Boolean.parseBoolean(args[5]), List.of(args).subList(6, args.length))
          .measure(
              args[0],
              Integer.parseInt(args[2]),
              Integer.parseInt(args[3]),
              Boolean.parseBoolean(args[4]));
    } catch (Exception e) {
      System.err.println(args[0] + " has failed: " + e);
      System.exit(1); // The threads of the clients would keep the process running.
    }
    System.exit(0);
  }

  private void measure(String library, int waitSeconds, int seconds, boolean byThread)
      throws Exception {
    long begin = System.nanoTime();
    AutoCloseable client = clients.start(library);
    clients.awaitHandled();
    double startSeconds = (System.nanoTime() - begin) / 1e9;
    double percent = seconds == 0 ? Double.NaN : idle(library, waitSeconds, seconds, byThread);
    client.close();
    System.out.println(RESULT + startSeconds + " " + percent);
  }

  private double idle(String library, int waitSeconds, int seconds, boolean byThread)
      throws InterruptedException {
    CpuTime unused = CpuTime.now(); // loads its classes before the measurement
    TimeUnit.SECONDS.sleep(waitSeconds);
    CpuTime before = CpuTime.now();
    TimeUnit.SECONDS.sleep(seconds);
    CpuTime after = CpuTime.now();
    double nanosPerPercent = seconds * 1e7;
    if (byThread) {
      CpuTime.print(
          library + " with " + clients.count() + " of each, % of a core",
          after.nanosByThreadSince(before),
          nanosPerPercent);
    }
    return after.nanosSince(before) / nanosPerPercent;
  }
}
