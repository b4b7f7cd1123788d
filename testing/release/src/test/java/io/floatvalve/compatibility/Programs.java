package io.floatvalve.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.ChildJvm;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.jspecify.annotations.Nullable;

/**
 * Runs the programs of this package with the jars of the last release, or with the current code.
 * They are compiled against that release, as a user's are.
 */
final class Programs {
  enum Version {
    LAST_RELEASE,
    CURRENT
  }

  private static final Path CLASSES = Path.of("target/released-programs");

  private final List<Class<?>> sources;
  private @Nullable Path releasedJars;

  Programs(Class<?>... sources) {
    this.sources = List.of(sources);
  }

  void run(Version version, Class<?> program, Path folder, String... arguments) throws Exception {
    Path jars = prepareOnce(folder);
    if (version == Version.LAST_RELEASE) {
      runWith(jars, CLASSES, program, folder, List.of(arguments));
      return;
    }
    new ProgramLoader()
        .loadClass(program.getName())
        .getMethod("main", String[].class)
        .invoke(null, (Object) arguments);
  }

  /** Runs a program in a JVM of its own, and checks that it has really used these jars. */
  static void runWith(
      Path jars, Path classes, Class<?> program, Path folder, List<String> arguments)
      throws Exception {
    ChildJvm jvm =
        ChildJvm.of(program)
            .arguments(arguments)
            .options("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:MetaspaceSize=256m")
            .classPath(classes + File.pathSeparator + classPathWith(jars));
    execute(jvm.builder().redirectOutput(Redirect.DISCARD), folder);
    assertThat(Path.of(Files.readString(folder.resolve(BeforeUpgrade.JAR_FILE)))).hasParent(jars);
  }

  /** Builds the last release if its jars are missing, and returns their folder. */
  private synchronized Path prepareOnce(Path folder) throws Exception {
    if (releasedJars == null) {
      Path printed = folder.resolve("jars");
      execute(
          new ProcessBuilder("./build-releases", "last").redirectOutput(printed.toFile()), folder);
      Path jars = Path.of(Files.readString(printed).strip()).toRealPath();
      compileAgainst(jars);
      releasedJars = jars;
    }
    return releasedJars;
  }

  private void compileAgainst(Path jars) throws IOException {
    List<String> arguments = new ArrayList<>(List.of("-proc:none", "-encoding", "UTF-8"));
    arguments.addAll(List.of("-d", CLASSES.toString(), "-cp", classPathWith(jars)));
    sources.forEach(
        each -> arguments.add("src/test/java/" + each.getName().replace('.', '/') + ".java"));
    ByteArrayOutputStream errors = new ByteArrayOutputStream();
    int exitCode =
        ToolProvider.getSystemJavaCompiler()
            .run(null, errors, errors, arguments.toArray(String[]::new));
    assertThat(exitCode).as("the programs use only the released API: %s", errors).isZero();
  }

  /** Returns the jars of a release and the libraries of the tests, without the current modules. */
  private static String classPathWith(Path jars) throws IOException {
    try (Stream<Path> files = Files.list(jars)) {
      Stream<String> libraries =
          Pattern.compile(File.pathSeparator)
              .splitAsStream(System.getProperty("java.class.path"))
              .filter(each -> !each.contains("/target/"));
      return Stream.concat(files.map(Path::toString), libraries)
          .collect(Collectors.joining(File.pathSeparator));
    }
  }

  static void execute(ProcessBuilder command, Path folder) throws Exception {
    Path errors = folder.resolve("errors");
    Process process = command.redirectError(errors.toFile()).start();
    try {
      boolean succeeded = process.waitFor(9, TimeUnit.MINUTES) && process.exitValue() == 0;
      assertThat(succeeded).as("the program ran: %s", Files.readString(errors)).isTrue();
    } finally {
      process.destroyForcibly();
    }
  }

  /** Links the programs that were compiled against the release with the code of this JVM. */
  private static final class ProgramLoader extends ClassLoader {
    ProgramLoader() {
      super(Programs.class.getClassLoader());
    }

    @Override
    protected synchronized Class<?> loadClass(String name, boolean resolve)
        throws ClassNotFoundException {
      if (!name.startsWith(Programs.class.getPackageName()) || findLoadedClass(name) != null) {
        return super.loadClass(name, resolve);
      }
      try {
        byte[] bytes = Files.readAllBytes(CLASSES.resolve(name.replace('.', '/') + ".class"));
        return defineClass(name, bytes, 0, bytes.length);
      } catch (IOException e) {
        throw new ClassNotFoundException(name, e);
      }
    }
  }
}
