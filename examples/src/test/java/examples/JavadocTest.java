package examples;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ModifiersTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePath;
import com.sun.source.util.Trees;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.lang.model.element.Modifier;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that the public API has Javadoc, and that the examples in it compile. */
final class JavadocTest {
  private static final JavaCompiler JAVAC = ToolProvider.getSystemJavaCompiler();
  private static final Pattern EXAMPLE =
      Pattern.compile("<pre>\\{@code(.*?)}</pre>", Pattern.DOTALL);

  /** The first sentence must be more than a block tag or a copy of the overridden method's. */
  private static final Pattern OWN_TEXT = Pattern.compile("\\s*(?!\\{@inheritDoc})[^@\\s]");

  /** A setting has one text, in the common builder. A broker's builder may only add to it. */
  private static final Pattern BUILDER_OF_A_BROKER =
      Pattern.compile("^(?:Rabbit|Pulsar)(?=(?:Consumer|Publisher)Builder\\.)");

  /** Declares the names that the examples use, but do not declare. */
  private static final String CLASS_OF_AN_EXAMPLE =
      """
      import io.floatvalve.*;
      import io.floatvalve.jackson.*;
      import io.floatvalve.jdbc.*;
      import io.floatvalve.pulsar.*;
      import io.floatvalve.rabbitmq.*;
      import io.floatvalve.spring.*;
      import io.floatvalve.test.*;
      import java.time.*;
      import java.util.*;
      import org.springframework.stereotype.Component;

      abstract class NAME {
        record Order(String id) {}

        Messaging messaging;
        javax.sql.DataSource dataSource;
        Order order;

        abstract void bill(Order order);

        void example() throws Exception {
          CODE
        }
      }
      """;

  /** The Javadoc of each public type, constructor and method by name; empty if it has none. */
  private static final Map<String, String> JAVADOC = new LinkedHashMap<>();

  @BeforeAll
  static void readThePublicApi() throws IOException {
    try (StandardJavaFileManager files = JAVAC.getStandardFileManager(null, null, UTF_8)) {
      var sources = files.getJavaFileObjectsFromPaths(publishedSources());
      JavacTask task = (JavacTask) JAVAC.getTask(null, files, null, null, null, sources);
      for (CompilationUnitTree file : task.parse()) {
        for (Tree each : file.getTypeDecls()) {
          if (each instanceof ClassTree type && isVisible(type.getModifiers(), false)) {
            collect(Trees.instance(task), new TreePath(new TreePath(file), type), "");
          }
        }
      }
    }
  }

  /** Returns the sources of the modules that have an API, without their internal packages. */
  private static List<Path> publishedSources() throws IOException {
    List<Path> sources = new ArrayList<>();
    try (Stream<Path> modules = Files.list(Path.of(".."))) {
      for (Path module : modules.filter(each -> Files.exists(each.resolve("api.txt"))).toList()) {
        try (Stream<Path> files = Files.walk(module.resolve("src/main/java"))) {
          files
              .filter(file -> file.toString().endsWith(".java"))
              .filter(file -> !file.toString().contains("/internal/"))
              .forEach(sources::add);
        }
      }
    }
    return sources;
  }

  private static void collect(Trees trees, TreePath path, String outer) {
    ClassTree type = (ClassTree) path.getLeaf();
    String name = outer + type.getSimpleName();
    JAVADOC.put(name, Objects.toString(trees.getDocComment(path), ""));
    boolean inInterface =
        type.getKind() == Tree.Kind.INTERFACE || type.getKind() == Tree.Kind.ANNOTATION_TYPE;
    for (Tree member : type.getMembers()) {
      TreePath memberPath = new TreePath(path, member);
      if (member instanceof ClassTree nested && isVisible(nested.getModifiers(), inInterface)) {
        collect(trees, memberPath, name + ".");
      } else if (member instanceof MethodTree method
          && isVisible(method.getModifiers(), inInterface)) {
        JAVADOC.put(
            name + "." + method.getName() + "(" + method.getParameters() + ")",
            Objects.toString(trees.getDocComment(memberPath), ""));
      }
    }
  }

  private static boolean isVisible(ModifiersTree modifiers, boolean inInterface) {
    Set<Modifier> flags = modifiers.getFlags();
    return inInterface
        ? !flags.contains(Modifier.PRIVATE)
        : flags.contains(Modifier.PUBLIC) || flags.contains(Modifier.PROTECTED);
  }

  @Test
  void publicTypesAndMethods_haveATextOfTheirOwn() {
    assertThat(JAVADOC.keySet())
        .contains("Messaging.close()")
        .filteredOn(name -> !overridesCommonSetting(name))
        .filteredOn(name -> !OWN_TEXT.matcher(JAVADOC.get(name)).lookingAt())
        .as("without Javadoc")
        .isEmpty();
  }

  @Test
  void buildersOfTheBrokers_inheritTheTextOfEachCommonSetting() {
    assertThat(JAVADOC.keySet())
        .filteredOn(JavadocTest::overridesCommonSetting)
        .contains("RabbitConsumerBuilder.ordered()", "PulsarPublisherBuilder.name(String name)")
        .filteredOn(name -> !JAVADOC.get(name).strip().startsWith("{@inheritDoc}"))
        .as("not beginning with {@inheritDoc}")
        .isEmpty();
  }

  private static boolean overridesCommonSetting(String name) {
    Matcher broker = BUILDER_OF_A_BROKER.matcher(name);
    return broker.find() && JAVADOC.containsKey(name.substring(broker.end()));
  }

  @Test
  void typesThatUsersStartFrom_haveAnExample() {
    assertThat(
            List.of(
                "Messaging",
                "RabbitMessaging",
                "PulsarMessaging",
                "Publisher",
                "ConsumerBuilder",
                "Delivery",
                "FloatvalveListener"))
        .allMatch(type -> EXAMPLE.matcher(JAVADOC.get(type)).find());
  }

  @Test
  void examples_compile(@TempDir Path folder) throws IOException {
    List<Path> examples = new ArrayList<>();
    for (Map.Entry<String, String> each : JAVADOC.entrySet()) {
      Matcher code = EXAMPLE.matcher(each.getValue());
      while (code.find()) {
        String name = each.getKey().replaceAll("\\W+", "_") + "Example" + examples.size();
        String source = CLASS_OF_AN_EXAMPLE.replace("NAME", name).replace("CODE", code.group(1));
        examples.add(Files.writeString(folder.resolve(name + ".java"), source));
      }
    }
    StringWriter errors = new StringWriter();

    try (StandardJavaFileManager files = JAVAC.getStandardFileManager(null, null, UTF_8)) {
      var sources = files.getJavaFileObjectsFromPaths(examples);
      boolean compiled =
          JAVAC.getTask(errors, files, null, List.of("-proc:none"), null, sources).call();

      assertThat(compiled).as(errors.toString()).isTrue();
    }
  }
}
