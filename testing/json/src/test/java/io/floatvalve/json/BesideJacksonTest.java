package io.floatvalve.json;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares our codecs with Jackson 2, Jackson 3 and the last release. Each {@link Difference} must
 * be a {@link Rule} that the manual names.
 */
@Tag("slow")
final class BesideJacksonTest {
  /** The long test draws other classes and values with {@code -Dfloatvalve.seed=N}. */
  private static final long SEED = Long.getLong("floatvalve.seed", 2);

  @Test
  void eachDifference_isARule_andEachRuleStillOccurs(@TempDir Path generated, @TempDir Path sdks)
      throws Exception {
    List<Sample> real = PublicSdks.samples(sdks);
    List<Difference> found = compare(real, 1);
    printCounts(real, found);
    found.addAll(
        compare(
            new GeneratedClasses(generated)
                .addEachPair()
                .addSingleFields()
                .addWide()
                .addDrawn(60, 1)
                .compile(),
            1));

    assertThat(real).hasSizeGreaterThan(300);
    assertAllAreRules(found);
    assertThat(Rule.ALL).allMatch(each -> found.stream().anyMatch(each.explains()), "occurs");
  }

  @Test
  @Tag("long")
  void furtherClassesAndValues_showNoOtherDifference(@TempDir Path generated, @TempDir Path sdks)
      throws Exception {
    List<Sample> samples = new GeneratedClasses(generated).addDrawn(1500, SEED).compile();
    samples.addAll(PublicSdks.samples(sdks));

    assertAllAreRules(compare(samples, LongStream.range(SEED, SEED + 2).toArray()));
  }

  @Test
  void eachRule_isInTheManual() {
    assertThat(Rule.ALL)
        .allSatisfy(
            each ->
                assertThat(Path.of("../../docs", each.page())).content().contains(each.words()));
  }

  private static List<Difference> compare(List<Sample> samples, long... seeds) throws Exception {
    Map<Ours, Side> lastRelease = LastRelease.sides();
    List<Difference> found = new ArrayList<>();
    for (long seed : seeds) {
      samples.forEach(each -> found.addAll(Comparison.differences(each, seed, lastRelease)));
    }
    return found;
  }

  private static void assertAllAreRules(List<Difference> found) {
    assertThat(found)
        .filteredOn(each -> Rule.ALL.stream().noneMatch(rule -> rule.explains().test(each)))
        .isEmpty();
  }

  private static void printCounts(List<Sample> real, List<Difference> found) {
    System.out.printf("Of %d classes of public SDKs, these differ:%n", real.size());
    found.stream()
        .map(
            each ->
                Map.entry(
                    each.way() + " " + each.promise() + " " + each.outcome().end(), each.sample()))
        .distinct()
        .collect(groupingBy(Map.Entry::getKey, TreeMap::new, counting()))
        .forEach((kind, count) -> System.out.printf("%5d %s%n", count, kind));
  }
}
