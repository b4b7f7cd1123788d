package comparisons;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that the documentation shows the code of the tasks in this module, with the right numbers
 * of lines. With {@code -Dfloatvalve.write=true}, it updates the pages instead.
 */
final class PagesTest {
  private static final Path DOCS = Path.of("../../docs");
  private static final Path JAVA = Path.of("src/test/java/comparisons");
  private static final Path PROPERTIES = Path.of("src/test/resources/config");
  private static final Pattern TASK =
      Pattern.compile("// Task (\\d+) of docs/comparison.md\n(.*?)// End of task", Pattern.DOTALL);
  private static final Pattern CODE =
      Pattern.compile("(<!-- (\\w+) (\\d+) -->\n```java\n).*?```", Pattern.DOTALL);
  private static final Pattern ROW = Pattern.compile("(?m)^\\| (\\d+) \\|([^|]*)\\|.*$");

  /** Returns the code of each task. */
  private static TreeMap<Integer, String> tasks(String... classes) throws IOException {
    TreeMap<Integer, String> code = new TreeMap<>();
    for (String name : classes) {
      Matcher task = TASK.matcher(Files.readString(JAVA.resolve(name + ".java")));
      while (task.find()) {
        code.merge(
            Integer.parseInt(task.group(1)),
            task.group(2).stripIndent().strip() + "\n",
            (a, b) -> a + "\n" + b);
      }
    }
    return code;
  }

  private static String lines(TreeMap<Integer, String> tasks, int task) {
    long lines = tasks.getOrDefault(task, "").lines().filter(line -> !line.isBlank()).count();
    return lines == 0 ? "–" : Long.toString(lines);
  }

  private static void compareOrWrite(Path page, String expected) throws IOException {
    String text = Files.readString(page);
    if (Boolean.getBoolean("floatvalve.write")) {
      Files.writeString(page, expected);
    } else {
      assertThat(text).isEqualTo(expected);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = "migrating.md")
  void documentation_showsTheTestedCode(String name) throws IOException {
    Matcher code = CODE.matcher(Files.readString(DOCS.resolve(name)));
    StringBuilder expected = new StringBuilder();
    while (code.find()) {
      String task = tasks(code.group(2)).get(Integer.parseInt(code.group(3)));
      assertThat(task).as(code.group()).isNotNull();
      code.appendReplacement(expected, Matcher.quoteReplacement(code.group(1) + task + "```"));
    }
    code.appendTail(expected);

    assertThat(expected).contains("```java");
    compareOrWrite(DOCS.resolve(name), expected.toString());
  }

  @Test
  void lineCountsInTheTable_matchTheTestedCode() throws IOException {
    TreeMap<Integer, String> floatvalve =
        tasks(
            "FloatvalveTasks",
            "FloatvalvePulsarTasks",
            "FloatvalveListenerTest",
            "FloatvalveService");
    TreeMap<Integer, String> plain =
        tasks("AmqpClientTasks", "PulsarClientTasks", "AmqpClientListenerTest");
    TreeMap<Integer, String> spring =
        tasks("SpringRabbitTasks", "SpringRabbitListenerTest", "SpringRabbitService");
    try (var files = Files.list(PROPERTIES)) {
      for (Path file : files.collect(Collectors.toList())) {
        String name = file.getFileName().toString();
        int task = Integer.parseInt(name.replaceAll("\\D", ""));
        (name.startsWith("floatvalve") ? floatvalve : spring)
            .merge(task, Files.readString(file), String::concat);
      }
    }
    Path page = DOCS.resolve("comparison.md");

    String expected =
        ROW.matcher(Files.readString(page))
            .replaceAll(
                row -> {
                  int task = Integer.parseInt(row.group(1));
                  List<String> cells =
                      List.of(
                          row.group(1),
                          row.group(2).strip(),
                          lines(floatvalve, task),
                          lines(plain, task),
                          lines(spring, task));
                  return Matcher.quoteReplacement("| " + String.join(" | ", cells) + " |");
                });

    assertThat(expected).contains("| 12 |");
    compareOrWrite(page, expected);
  }
}
