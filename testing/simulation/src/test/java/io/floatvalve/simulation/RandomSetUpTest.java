package io.floatvalve.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RandomSetUpTest {
  @BeforeEach
  void needsSimulatedTime() {
    SimulatedTime.assumeAvailable();
  }

  @Test
  void promisesAreKept() {
    promisesAreKept_withFurtherSeeds(0);
  }

  @Tag("slow")
  @ParameterizedTest
  @ValueSource(longs = {250, 500, 750})
  void promisesAreKept_withFurtherSeeds(long first) {
    LongStream.range(first, first + 250).forEach(RandomSetUp::run);
  }

  /**
   * Among these seeds are a blocked key, a hung call, dead hosts and a healthy night. The last
   * three have retries that pile up, an outage of half the keys, and calls that time out.
   */
  @Tag("slow")
  @ParameterizedTest
  @ValueSource(longs = {1, 3, 10, 11, 39, 41, 7, 143, 24})
  void goodMessages_flowAllNight(long seed) {
    RandomSetUp night = RandomNight.ofSeed(seed);

    night.run();

    assertThat(night.judged).isTrue();
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 10})
  @Tag("slow")
  void healthyService_hasNoFalseFinding_andItsTroubleIsFound(long first) {
    LongStream.range(first, first + 10).forEach(seed -> RandomService.ofSeed(seed).run());
  }

  @ParameterizedTest
  @ValueSource(longs = {3_121, 4_231})
  void overloadedKeyThatHasFilledThePrefetch_staysReportedAfterAFailure(long seed) {
    RandomService.ofSeed(seed).run();
  }

  @Test
  @Tag("slow")
  void twoThreadsThatUseTheLifeCycleAtOnce_keepThePromisesOfEachCall() {
    LongStream.range(0, 100).forEach(seed -> new RandomPairs(seed).run());
  }

  @Test
  @Tag("slow")
  void window_isNoDisadvantage() {
    List<RandomTraffic> setUps = LongStream.range(0, 150).mapToObj(RandomTraffic::new).toList();

    setUps.forEach(each -> each.run());

    assertThat(setUps).filteredOn(each -> each.judged).hasSizeGreaterThan(50);
  }

  @Test
  @Tag("slow")
  void seed_givesTheSameRunInAnotherJvm() throws Exception {
    long here = LongStream.range(0, 40).map(RandomSetUp::run).reduce(0, (a, b) -> 31 * a + b);

    Process other =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-ea",
                "-XX:TieredStopAtLevel=1",
                "@jvm-options",
                "-cp",
                System.getProperty("java.class.path"),
                Search.class.getName(),
                "0",
                "39")
            .redirectErrorStream(true)
            .start();

    assertThat(new String(other.getInputStream().readAllBytes(), UTF_8))
        .contains("Fingerprint: " + Long.toHexString(here));
  }
}
