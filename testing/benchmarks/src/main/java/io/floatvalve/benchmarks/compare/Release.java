package io.floatvalve.benchmarks.compare;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The folder with the jars of the commit that this code is compared with. */
public record Release(Path folder) {
  private static final Pattern OWN_MODULE = Pattern.compile("/sdk-[a-z]+/target/");

  /** Builds a commit or "last", unless its jars exist. */
  public static Release build(Path project, String commit)
      throws IOException, InterruptedException {
    Process build =
        new ProcessBuilder(project.resolve("testing/release/build-releases").toString(), commit)
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    String folder = build.inputReader(UTF_8).readLine();
    if (build.waitFor() != 0) {
      throw new IOException("'" + commit + "' could not be built. The reason is above.");
    }
    return new Release(Path.of(folder).toRealPath());
  }

  public String name() {
    return String.valueOf(folder.getFileName());
  }

  /** Returns the class path of this process, with the release in place of the current modules. */
  public String classPath() {
    return Stream.concat(
            Stream.of(folder + "/*"),
            Pattern.compile(File.pathSeparator)
                .splitAsStream(System.getProperty("java.class.path"))
                .filter(OWN_MODULE.asPredicate().negate()))
        .collect(Collectors.joining(File.pathSeparator));
  }
}
