package io.floatvalve.pulsar;

import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.commons.ClassRemapper;
import org.objectweb.asm.commons.Remapper;

/**
 * Imitates the shaded client of Pulsar 5: it moves Pulsar's own classes in the client's jar under
 * {@code org.apache.pulsar.shade}, except for the API. It loads this module again, unchanged.
 */
final class RenamingClassLoader extends ClassLoader {
  private static final String PULSAR = "org/apache/pulsar/";
  private static final String SHADE = PULSAR + "shade/";

  private final Map<String, Boolean> moved = new ConcurrentHashMap<>();
  private final Remapper renaming =
      new Remapper(Opcodes.ASM9) {
        @Override
        public String map(String path) {
          return isMoved(path) ? SHADE + path : path;
        }

        /** The API loads its implementation by name. */
        @Override
        public Object mapValue(Object value) {
          return value instanceof String name && isMoved(name.replace('.', '/'))
              ? SHADE.replace('/', '.') + name
              : super.mapValue(value);
        }
      };

  RenamingClassLoader() {
    super(RenamingClassLoader.class.getClassLoader());
  }

  private static boolean isOfPulsar(String path) {
    return path.startsWith(PULSAR) && !path.startsWith(SHADE);
  }

  private boolean isMoved(String path) {
    return isOfPulsar(path)
        && !path.startsWith(PULSAR + "client/api/")
        && moved.computeIfAbsent(path, this::isInClientJar);
  }

  private boolean isInClientJar(String path) {
    URL file = getResource(path + ".class");
    return file != null && file.getPath().contains("/pulsar-client/");
  }

  @Override
  protected synchronized Class<?> loadClass(String name, boolean resolve)
      throws ClassNotFoundException {
    Class<?> loaded = findLoadedClass(name);
    if (loaded != null) {
      return loaded;
    }
    String path = name.replace('.', '/');
    if (isMoved(path)) {
      throw new ClassNotFoundException(name);
    }
    String original = path.replace(SHADE, "");
    if (isMoved(original) || isOfPulsar(path)) {
      return define(name, rename(read(original)));
    }
    return name.startsWith("io.floatvalve.pulsar.")
        ? define(name, read(path))
        : super.loadClass(name, resolve);
  }

  private Class<?> define(String name, byte[] code) {
    return defineClass(name, code, 0, code.length);
  }

  private byte[] rename(byte[] code) {
    var renamed = new ClassWriter(0);
    new ClassReader(code).accept(new ClassRemapper(renamed, renaming), 0);
    return renamed.toByteArray();
  }

  private byte[] read(String path) throws ClassNotFoundException {
    try (InputStream in = getResourceAsStream(path + ".class")) {
      if (in == null) {
        throw new ClassNotFoundException(path);
      }
      return in.readAllBytes();
    } catch (IOException e) {
      throw new ClassNotFoundException(path, e);
    }
  }
}
