package io.floatvalve.simulation;

import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.RateLimit;
import io.floatvalve.simulation.broker.SimulatedBroker;

/**
 * A healthy publisher with rare or large messages, or a distant broker, must have no false finding.
 * Then its broker falls silent, which must be found and stay reported.
 */
final class RandomHealthyPublisher extends RandomSetUp {
  private static final double HEALTHY_SECONDS = 300;
  private static final int SMALL = 500;

  private final double roundTrip = note("round trip", oneOf(0.000_4, 0.03, 0.3, 0.6));
  private final double linkSpeed = note("bytes per second", oneOf(5e5, 5e6, 1e8));
  private final int largest = note("largest message", oneOf(SMALL, 100_000, 1_000_000, 4_000_000));
  private final int largeOneIn = note("one in", oneOf(1, 10, 300));
  private final int burst = note("burst", oneOf(1, 1, 1, 100));
  private final double pause = note("pause", oneOf(0.2, 3.0, 60.0));
  private final int rateLimit = draw("rateLimit", 4) ? note("of", oneOf(1, 2, 10, 100)) : 0;
  private final byte[] small = new byte[SMALL];
  private final byte[] large = new byte[largest];

  RandomHealthyPublisher(long seed) {
    super(seed);
  }

  @Override
  String searchOption() {
    return "--healthy ";
  }

  @Override
  double chanceOfDelays() {
    return oneOf(0.0, 0.005);
  }

  @Override
  void play() throws InterruptedException {
    broker.style(note("style", oneOf(SimulatedBroker.Style.values())));
    HealthWatch health =
        new HealthWatch(this, code -> rateLimit > 0 && code.equals("rate-limit-near"));
    health.instance.network.setRoundTrip(roundTrip);
    health.instance.network.setSpeed(linkSpeed);
    PublisherBuilder<byte[]> builder = health.instance.publisher("q");
    if (rateLimit > 0) {
      builder.rateLimit(RateLimit.messagesPerSecond(rateLimit));
    }
    Publisher<byte[]> publisher = builder.open();
    Thread application = Time.inBackground(() -> publishWhileHealthy(publisher));
    health.checkUntil(HEALTHY_SECONDS);
    application.join();
    require(publisher.flush(Time.seconds(30)), "all messages are confirmed");

    health.instance.network.stall(60);
    var unused = publisher.publishAsync(small);
    health.requireLasting("broker-silent", 21, 5);
  }

  /** Uses at most half of the link and of the rate limit. No burst needs more than 10 s. */
  private void publishWhileHealthy(Publisher<byte[]> publisher) {
    double speed = Math.min(linkSpeed, 2e6); // the broker keeps all messages in the heap
    while (Time.now() < HEALTHY_SECONDS) {
      double seconds = 0;
      for (int i = 0; i < burst && seconds < 2; i++) {
        byte[] payload = random.nextInt(largeOneIn) == 0 ? large : small;
        seconds += Math.max(payload.length / speed, rateLimit == 0 ? 0 : 1.0 / rateLimit);
        var unused = publisher.publishAsync(payload).thenAccept(this::requireConfirmed);
      }
      Time.sleep(2 * seconds + Math.max(pause, burst / 10.0) * random.nextDouble(0.5, 1.5));
    }
  }

  private void requireConfirmed(PublishOutcome outcome) {
    require(outcome instanceof PublishOutcome.Confirmed, "it is confirmed, but is " + outcome);
  }
}
