package io.floatvalve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The jars of a Pulsar broker or proxy in a Maven repository on this machine.
 *
 * <p>The artifacts floatvalve-testing-pulsar-broker and -proxy each contain a list of them. The
 * jars are not on the class path of the tests, because they contain other versions of the classes
 * of pulsar-client.
 */
record PulsarInstall(List<Path> jars) {
  static final String ADDRESS = "FLOATVALVE_PULSAR";
  static final String ADMIN_ADDRESS = "FLOATVALVE_PULSAR_ADMIN";
  static final String JARS = "FLOATVALVE_PULSAR_JARS";

  /** Replaces the list of jars, to run another version of the broker. */
  static final String CLASS_PATH = "FLOATVALVE_PULSAR_CLASS_PATH";

  /** The program {@code java} for a broker that needs a newer JDK than the tests. */
  static final String JAVA = "FLOATVALVE_PULSAR_JAVA";

  static final String MAIN = "io.floatvalve.testkit.pulsarbroker.BrokerMain";
  static final String PROXY_MAIN = "io.floatvalve.testkit.pulsarproxy.ProxyMain";

  private static final String ARTIFACT = "floatvalve-testing-pulsar-broker";
  private static final String LIST = "io/floatvalve/testkit/pulsarbroker/jars";
  private static final String PROXY_LIST = "io/floatvalve/testkit/pulsarproxy/jars";
  private static final String ROOT = "repository/";

  /** Finds the jars, or explains which are missing and how to get them. */
  static Found find() {
    byte[] list = resource(LIST);
    if (list == null) {
      return Found.none(ARTIFACT + " is not on the class path; " + orSetAddress());
    }
    return find(new String(list, UTF_8), System.getenv(), System::getProperty);
  }

  /** Finds the jars of Pulsar's proxy, which are the same for each version of the broker. */
  static PulsarInstall ofProxy() {
    Map<String, String> environment = new HashMap<>(System.getenv());
    environment.remove(CLASS_PATH);
    return Optional.ofNullable(resource(PROXY_LIST))
        .flatMap(list -> find(new String(list, UTF_8), environment, System::getProperty).install())
        .orElseThrow(
            () ->
                new IllegalStateException(
                    "jars of Pulsar's proxy are missing; build testing/pulsar-proxy"));
  }

  static Found find(
      String list,
      Map<String, String> environment,
      UnaryOperator<@Nullable String> systemProperties) {
    List<String> names = new ArrayList<>();
    for (String name : environment.getOrDefault(CLASS_PATH, list).strip().split(":", -1)) {
      names.add(name.startsWith(ROOT) ? name.substring(ROOT.length()) : name);
    }
    Set<Path> repositories = new LinkedHashSet<>();
    String configured = environment.get(JARS);
    if (configured != null && !configured.isBlank()) {
      repositories.add(Path.of(configured));
    } else {
      for (String property : List.of("maven.repo.local", "localRepository")) {
        String folder = systemProperties.apply(property);
        if (folder != null && !folder.isBlank()) {
          repositories.add(Path.of(folder));
        }
      }
      repositories.add(
          Path.of(String.valueOf(systemProperties.apply("user.home")), ".m2/repository"));
    }
    List<String> problems = new ArrayList<>();
    for (Path repository : repositories) {
      List<Path> jars = names.stream().map(repository::resolve).toList();
      long missing = jars.stream().filter(jar -> !Files.isRegularFile(jar)).count();
      if (missing == 0) {
        return new Found(Optional.of(new PulsarInstall(jars)), "");
      }
      problems.add(
          missing + " of " + names.size() + " jars of the broker are missing in " + repository);
    }
    return Found.none(
        String.join(", ", problems)
            + "; fetch them with mvn dependency:get -Dartifact=io.floatvalve:"
            + ARTIFACT
            + ":VERSION, or set "
            + JARS
            + " to the Maven repository that has them; "
            + orSetAddress());
  }

  private static String orSetAddress() {
    return "or set " + ADDRESS + " to the address of a broker";
  }

  /**
   * Writes a main class into a folder and returns the class path to run it with. The class is
   * copied because its jar may also contain classes of pulsar-client.
   */
  String classPath(String mainClass, Path folder) throws IOException {
    String file = mainClass.replace('.', '/') + ".class";
    byte[] main = resource(file);
    if (main == null) {
      throw new IOException(file + " is not on the class path");
    }
    Files.createDirectories(folder.resolve(file).getParent());
    Files.write(folder.resolve(file), main);
    StringBuilder path = new StringBuilder(folder.toString());
    jars.forEach(jar -> path.append(File.pathSeparatorChar).append(jar));
    return path.toString();
  }

  private static byte @Nullable [] resource(String name) {
    try (InputStream in = PulsarInstall.class.getClassLoader().getResourceAsStream(name)) {
      return in == null ? null : in.readAllBytes();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The jars, or the reason why they cannot be used. */
  record Found(Optional<PulsarInstall> install, String whyMissing) {
    static Found none(String why) {
      return new Found(Optional.empty(), why);
    }
  }
}
