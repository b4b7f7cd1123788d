package io.floatvalve.published;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Compares the lists of dependencies with the bills of materials of the published modules. */
@DisabledIfSystemProperty(named = "cyclonedx.skip", matches = "true")
@Tag("slow")
final class DependenciesTest {
  private static final Path PAGE = PublishedModules.ROOT.resolve("docs/versions.md");
  private static final Pattern PAGE_ROW =
      Pattern.compile("(?m)^\\| (floatvalve-\\S+) \\| (\\S+) .*");
  private static final String TABLE =
      """

      | library | version | license |
      | --- | --- | --- |
      """;

  /** Permissive licenses, and copyleft licenses that only cover the library's own files. */
  private static final Set<String> COMPATIBLE =
      Set.of(
          "Apache-2.0",
          "BSD-2-Clause",
          "BSD-3-Clause",
          "Bouncy Castle Licence",
          "CC0-1.0",
          "EPL-2.0",
          "MIT",
          "MIT-0",
          "MPL-2.0");

  static Iterable<Path> modules() throws IOException {
    List<Path> modules = new ArrayList<>(PublishedModules.all());
    modules.add(PublishedModules.ROOT.resolve("cli"));
    return modules;
  }

  @Test
  void dependenciesPage_hasTheDeclaredVersions() throws IOException {
    Map<String, JsonNode> bills = new HashMap<>();
    for (Path module : modules()) {
      JsonNode bill = bill(module);
      bills.put(bill.at("/metadata/component/name").asString(), bill);
    }
    String page = Files.readString(PAGE);
    assertThat(page).containsPattern(PAGE_ROW);

    compareOrWrite(
        PAGE,
        PAGE_ROW
            .matcher(page)
            .replaceAll(
                row -> {
                  JsonNode library = library(bills.get(row.group(1)), row.group(2));
                  return "| %s | %s | %s |"
                      .formatted(row.group(1), label(library), library.path("version").asString());
                }));
  }

  /** The runnable jar redistributes its libraries, so it names each one with its license. */
  @Test
  void listOfTheRunnableJar_hasAllLibraries() throws IOException {
    Path cli = PublishedModules.ROOT.resolve("cli");
    Path list = cli.resolve("dependencies.md");
    String text = Files.readString(list);

    compareOrWrite(
        list,
        text.substring(0, text.indexOf(TABLE))
            + TABLE
            + rows(bill(cli))
            + "\nThe jar of pulsar-client contains:\n"
            + TABLE
            + rows(pulsarClient()));
  }

  /** A library with several licenses may be used under any one of them. */
  @ParameterizedTest
  @MethodSource("modules")
  void licensesOfLibraries_areCompatible(Path module) throws IOException {
    for (JsonNode library : bill(module).findParents("purl")) {
      assertThat(licenses(library))
          .as(library.path("name").asString())
          .containsAnyElementsOf(COMPATIBLE);
    }
  }

  /**
   * The jar of pulsar-client contains other libraries. Their list in {@code sdk-pulsar/src/bom} is
   * written by hand, and must be updated together with pulsar-client.
   */
  @Test
  void librariesInsidePulsarClient_areListedForItsVersion() throws IOException {
    JsonNode client = pulsarClient();

    assertThat(client.path("components").valueStream())
        .filteredOn(library -> library.path("name").asString().equals("pulsar-client-original"))
        .extracting(library -> library.path("version").asString())
        .containsExactly(client.path("version").asString());
  }

  private static void compareOrWrite(Path page, String expected) throws IOException {
    if (Boolean.getBoolean("floatvalve.write")) {
      Files.writeString(page, expected);
    }
    assertThat(Files.readString(page))
        .as("if the page is outdated, run the tests with -Dfloatvalve.write=true to write it")
        .isEqualTo(expected);
  }

  private static JsonNode pulsarClient() {
    return library(bill(PublishedModules.ROOT.resolve("sdk-pulsar")), "pulsar-client");
  }

  private static JsonNode library(JsonNode bill, String name) {
    return bill.path("components")
        .valueStream()
        .filter(library -> library.path("name").asString().equals(name))
        .findAny()
        .orElseThrow(() -> new AssertionError("The module does not depend on " + name));
  }

  private static String label(JsonNode library) {
    boolean optional = library.path("scope").asString("").equals("optional");
    return library.path("name").asString() + (optional ? " (optional)" : "");
  }

  private static JsonNode bill(Path module) {
    return JsonMapper.shared().readTree(module.resolve("target/bom.json").toFile());
  }

  private static String rows(JsonNode parent) {
    return parent
        .path("components")
        .valueStream()
        .filter(library -> !library.path("group").asString().equals("io.floatvalve"))
        .map(DependenciesTest::row)
        .sorted(Comparator.naturalOrder())
        .collect(Collectors.joining());
  }

  private static String row(JsonNode library) {
    return "| %s:%s | %s | %s |\n"
        .formatted(
            library.path("group").asString(),
            label(library),
            library.path("version").asString(),
            String.join(", ", licenses(library)));
  }

  private static Set<String> licenses(JsonNode library) {
    Set<String> licenses = new TreeSet<>();
    for (JsonNode each : library.path("licenses")) {
      JsonNode license = each.path("license");
      String name = license.path("id").asString(license.path("name").asString(""));
      licenses.add(name.isEmpty() ? each.path("expression").asString() : name);
    }
    return licenses;
  }
}
