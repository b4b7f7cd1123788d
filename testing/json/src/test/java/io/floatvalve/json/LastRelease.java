package io.floatvalve.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/** Loads the jars of the last release, which share all libraries with the current code. */
final class LastRelease extends URLClassLoader {
  private LastRelease(List<URL> jars) {
    super(jars.toArray(URL[]::new), LastRelease.class.getClassLoader());
  }

  /** Returns what each way to get a codec was in the release. */
  static Map<Ours, Side> sides() throws Exception {
    Process build =
        new ProcessBuilder("../release/build-releases")
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    String folder = new String(build.getInputStream().readAllBytes(), UTF_8).strip();
    assertThat(build.waitFor()).as("the exit code of build-releases").isZero();
    List<URL> jars = new ArrayList<>();
    for (String each : Compilers.files(Path.of(folder), ".jar")) {
      jars.add(Path.of(each).toUri().toURL());
    }
    LastRelease release = new LastRelease(jars);
    Map<Ours, Side> sides = new EnumMap<>(Ours.class);
    for (Ours way : Ours.values()) {
      sides.put(way, release.sideOf(way));
    }
    return sides;
  }

  @Override
  protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
    if (!name.startsWith("io.floatvalve.")) {
      return super.loadClass(name, resolve);
    }
    Class<?> loaded = findLoadedClass(name);
    return loaded != null ? loaded : findClass(name);
  }

  private Side sideOf(Ours way) throws ReflectiveOperationException {
    Class<?> message = loadClass("io.floatvalve.Message");
    Class<?> codec = loadClass("io.floatvalve.Codec");
    Class<?> spring = loadClass("io.floatvalve.spring.JsonCodecs");
    Object codecs =
        spring
            .getMethod("using", Object.class)
            .invoke(null, way == Ours.BOOT_3 ? Peers.JACKSON_2 : Peers.JACKSON_3);
    var of =
        (way == Ours.JSON_CODEC ? loadClass("io.floatvalve.jackson.JsonCodec") : spring)
            .getMethod("of", Class.class);
    var encode = codec.getMethod("encode", Object.class);
    var decode = codec.getMethod("decode", message);
    var payload = message.getMethod("payload");
    var messageOf = message.getMethod("of", byte[].class);
    return new Side(
        "the last release",
        value -> (byte[]) payload.invoke(encode.invoke(of.invoke(codecs, value.getClass()), value)),
        (json, type) -> decode.invoke(of.invoke(codecs, type), messageOf.invoke(null, json)));
  }
}
