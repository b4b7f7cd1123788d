package io.floatvalve.json;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.PrintStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.jetbrains.kotlin.cli.common.ExitCode;
import org.jetbrains.kotlin.cli.jvm.K2JVMCompiler;

/** Compiles sources as a build with Spring Boot's parent POM does, and with Lombok. */
final class Compilers {
  private Compilers() {}

  /** Puts the classes beside the sources, and returns their loader. */
  static ClassLoader compile(Path folder) throws IOException {
    String libraries =
        String.join(
            File.pathSeparator,
            classPath("test-classes|jackson|lombok|kotlin-stdlib|bson|persistence|joda"));
    var errors = new ByteArrayOutputStream();
    List<String> java = files(folder, ".java");
    java.addAll(List.of("-parameters", "-proc:full", "-encoding", "UTF-8", "-cp", libraries));
    int code =
        ToolProvider.getSystemJavaCompiler().run(null, errors, errors, java.toArray(String[]::new));
    assertThat(code).as("%s", errors).isZero();

    List<String> kotlin = files(folder, ".kt");
    if (!kotlin.isEmpty()) {
      kotlin.addAll(
          List.of("-java-parameters", "-no-stdlib", "-Xannotation-default-target=param-property"));
      kotlin.addAll(List.of("-cp", libraries, "-d", folder.toString()));
      var out = new PrintStream(errors, true, StandardCharsets.UTF_8);
      assertThat(new K2JVMCompiler().exec(out, kotlin.toArray(String[]::new)))
          .as("%s", errors)
          .isEqualTo(ExitCode.OK);
    }
    return new URLClassLoader(new URL[] {folder.toUri().toURL()}, Compilers.class.getClassLoader());
  }

  /** Returns the entries of the class path whose last part has a match for this expression. */
  static List<String> classPath(String expression) {
    return Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
        .filter(each -> new File(each).getName().matches(".*(" + expression + ").*"))
        .toList();
  }

  static List<String> files(Path folder, String ending) throws IOException {
    try (Stream<Path> files = Files.walk(folder)) {
      return new ArrayList<>(
          files.map(Path::toString).filter(each -> each.endsWith(ending)).sorted().toList());
    }
  }
}
