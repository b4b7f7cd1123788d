package io.floatvalve.published;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.spi.ToolProvider;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Compares the public types and methods of each published module with its file {@code api.txt}, so
 * that no change of the API goes unnoticed.
 */
final class PublicApiTest {
  private static final ToolProvider JAVAP = ToolProvider.findFirst("javap").orElseThrow();

  /** Methods that the compiler adds to records and enums. */
  private static final String GENERATED =
      ".* (equals\\(java.lang.Object\\)|hashCode\\(\\)|toString\\(\\)|values\\(\\)|valueOf\\(.*\\));";

  static List<Path> modules() throws IOException {
    return PublishedModules.all();
  }

  @ParameterizedTest
  @MethodSource("modules")
  void publicApi_matchesApiTxt(Path module) throws IOException {
    Path file = module.resolve("api.txt");
    String api = describe(module.resolve("target/classes"));
    if (Boolean.getBoolean("floatvalve.write")) {
      Files.writeString(file, api);
    }

    assertThat(file)
        .as("if the file is missing, run the tests with -Dfloatvalve.write=true to create it")
        .exists();
    assertThat(api.lines())
        .as("if the change of the API is intended, run with -Dfloatvalve.write=true")
        .containsExactlyElementsOf(Files.readAllLines(file));
  }

  private static String describe(Path classes) throws IOException {
    List<String> arguments = new ArrayList<>(List.of("-protected"));
    try (Stream<Path> files = Files.walk(classes)) {
      files
          .filter(file -> file.toString().endsWith(".class"))
          .filter(file -> !file.toString().matches(".*/(internal/.*|(package|module)-info.class)"))
          .map(Path::toString)
          .sorted()
          .forEach(arguments::add);
    }
    StringWriter out = new StringWriter();
    StringWriter errors = new StringWriter();
    JAVAP.run(new PrintWriter(out), new PrintWriter(errors), arguments.toArray(String[]::new));
    assertThat(errors.toString()).isEmpty();
    return sort(out.toString());
  }

  /** Returns the public types in the order of their names, each with its members in order. */
  private static String sort(String printed) {
    TreeMap<String, String> types = new TreeMap<>();
    for (String type : printed.split("Compiled from .*\\R")) {
      List<String> lines = type.lines().filter(line -> !line.isBlank()).toList();
      if (lines.isEmpty() || !lines.get(0).matches("(public|protected) .*")) {
        continue;
      }
      StringBuilder text = new StringBuilder(withoutPackages(lines.get(0))).append('\n');
      lines.subList(1, lines.size() - 1).stream()
          .filter(line -> !line.matches(GENERATED))
          .map(PublicApiTest::withoutPackages)
          .sorted()
          .forEach(line -> text.append(line).append('\n'));
      types.put(lines.get(0).replaceAll(".*(class|interface) ([\\w.$]+).*", "$2"), text + "}\n");
    }
    types.keySet().removeIf(name -> hasHiddenOuterClass(name, types));
    return String.join("\n", types.values());
  }

  private static boolean hasHiddenOuterClass(String name, TreeMap<String, String> types) {
    int nested = name.lastIndexOf('$');
    return nested > 0 && !types.containsKey(name.substring(0, nested));
  }

  /** Removes package names: {@code java.lang.String} becomes {@code String}. */
  private static String withoutPackages(String line) {
    assertThat(line).as("the API must name no internal type").doesNotContain(".internal.");
    return line.replaceAll("\\b([a-z]\\w*\\.)+(?=[A-Z])", "")
        .replace('$', '.')
        .replace("public abstract ", "public ");
  }
}
