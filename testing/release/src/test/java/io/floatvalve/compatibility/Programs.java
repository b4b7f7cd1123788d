package io.floatvalve.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.ChildJvm;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.ToolProvider;

/**
 * Runs the programs of this package with the jars of a release, or with the current code. They are
 * compiled against a release, as a user's are. Missing jars are built with {@code
 * testing/release/build-releases}.
 */
final class Programs {
  static final String CURRENT = "current";

  private static final Path RELEASED_JARS =
      Path.of(System.getenv("HOME"), ".cache/floatvalve/released");

  private final String compiledAgainst;
  private final Path classes;
  private final List<Class<?>> sources =
      new ArrayList<>(List.of(Orders.class, BeforeUpgrade.class));
  private boolean compiled;

  Programs(String compiledAgainst, Class<?>... programs) {
    this.compiledAgainst = compiledAgainst;
    classes = Path.of("target/released-programs", compiledAgainst);
    sources.addAll(List.of(programs));
  }

  void run(String version, Class<?> program, Path folder, String... arguments) throws Exception {
    compileOnce(folder);
    if (version.equals(CURRENT)) {
      new ProgramLoader()
          .loadClass(program.getName())
          .getMethod("main", String[].class)
          .invoke(null, (Object) arguments);
      return;
    }
    Path jars = jarsOf(version, folder);
    ChildJvm jvm =
        ChildJvm.of(program, arguments)
            .options("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:MetaspaceSize=256m")
            .classPath(classes + File.pathSeparator + classPathWith(jars));
    execute(jvm.builder().command(), folder, 3);
    assertThat(Path.of(Files.readString(folder.resolve(BeforeUpgrade.JAR_FILE)))).hasParent(jars);
  }

  private synchronized void compileOnce(Path folder) throws Exception {
    if (compiled) {
      return;
    }
    List<String> arguments = new ArrayList<>(List.of("-proc:none", "-encoding", "UTF-8"));
    arguments.addAll(
        List.of("-d", classes.toString(), "-cp", classPathWith(jarsOf(compiledAgainst, folder))));
    sources.forEach(
        each -> arguments.add("src/test/java/" + each.getName().replace('.', '/') + ".java"));
    ByteArrayOutputStream errors = new ByteArrayOutputStream();
    int exitCode =
        ToolProvider.getSystemJavaCompiler()
            .run(null, errors, errors, arguments.toArray(String[]::new));
    assertThat(exitCode).as("the programs use only the released API: %s", errors).isZero();
    compiled = true;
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

  private static Path jarsOf(String release, Path folder) throws Exception {
    Path jars = RELEASED_JARS.resolve(release);
    if (!Files.isDirectory(jars)) {
      execute(List.of("./build-releases"), folder, 9);
    }
    return jars.toRealPath();
  }

  private static void execute(List<String> command, Path folder, int minutes) throws Exception {
    Path output = folder.resolve("output");
    Process process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      boolean succeeded = process.waitFor(minutes, TimeUnit.MINUTES) && process.exitValue() == 0;
      assertThat(succeeded).as("the program ran: %s", Files.readString(output)).isTrue();
    } finally {
      process.destroyForcibly();
    }
  }

  /** Links the programs that were compiled against the release with the code of this JVM. */
  private final class ProgramLoader extends ClassLoader {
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
        byte[] bytes = Files.readAllBytes(classes.resolve(name.replace('.', '/') + ".class"));
        return defineClass(name, bytes, 0, bytes.length);
      } catch (IOException e) {
        throw new ClassNotFoundException(name, e);
      }
    }
  }
}
