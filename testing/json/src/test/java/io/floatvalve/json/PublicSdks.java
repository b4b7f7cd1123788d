package io.floatvalve.json;

import java.io.IOException;
import java.lang.reflect.Modifier;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** The model classes of docker-java and of the events of AWS Lambda. */
final class PublicSdks {
  private PublicSdks() {}

  static List<Sample> samples(Path folder) throws IOException, ClassNotFoundException {
    try (FileSystem docker = jar("docker-java-api");
        FileSystem aws = jar("aws-lambda-java-events")) {
      for (String file : Compilers.files(aws.getPath("com"), ".java")) {
        Files.createDirectories(folder.resolve(file).getParent());
        Files.copy(aws.getPath(file), folder.resolve(file));
      }
      ClassLoader loader = Compilers.compile(folder);
      List<String> files =
          Compilers.files(docker.getPath("com/github/dockerjava/api/model"), ".class");
      Compilers.files(folder, ".class")
          .forEach(each -> files.add(folder.relativize(Path.of(each)).toString()));
      List<Sample> samples = new ArrayList<>();
      for (String file : files) {
        Class<?> type = loader.loadClass(file.replace(".class", "").replaceAll("[/\\\\]", "."));
        if (isMessage(type)) {
          samples.add(new Sample(type, Set.of()));
        }
      }
      return samples;
    }
  }

  private static FileSystem jar(String name) throws IOException {
    return FileSystems.newFileSystem(Path.of(Compilers.classPath(name).get(0)));
  }

  private static boolean isMessage(Class<?> type) {
    int modifiers = type.getModifiers();
    return Modifier.isPublic(modifiers)
        && !Modifier.isAbstract(modifiers)
        && !type.isEnum()
        && !type.getSimpleName().endsWith("Builder");
  }
}
