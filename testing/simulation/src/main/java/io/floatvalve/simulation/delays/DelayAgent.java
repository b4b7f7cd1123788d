package io.floatvalve.simulation.delays;

import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.security.CodeSource;
import java.security.ProtectionDomain;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Adds {@link DelayPoints} to the classes of the published modules, but not to their tests. */
public final class DelayAgent implements ClassFileTransformer {
  private static final Pattern PUBLISHED =
      Pattern.compile(".*/sdk-[a-z]+/target/(classes/|[^/]+[.]jar)");

  private DelayAgent() {}

  public static void premain(String seed, Instrumentation jvm) {
    Delays.seed(Long.parseLong(seed));
    jvm.addTransformer(new DelayAgent());
    Runtime.getRuntime().addShutdownHook(new Thread(() -> printCount(seed)));
  }

  private static void printCount(String seed) {
    System.out.println("Threads were delayed " + Delays.count() + " times, with the seed " + seed);
  }

  @Override
  public byte @Nullable [] transform(
      @Nullable ClassLoader loader,
      @Nullable String name,
      @Nullable Class<?> loaded,
      @Nullable ProtectionDomain domain,
      byte[] code) {
    CodeSource source = domain == null ? null : domain.getCodeSource();
    if (source == null
        || !DelayAgent.class.getClassLoader().equals(loader) // another one may not find Delays
        || !PUBLISHED.matcher(String.valueOf(source.getLocation())).matches()) {
      return null;
    }
    try {
      return DelayPoints.addTo(code);
    } catch (RuntimeException e) { // the JVM would ignore it
      System.err.println("The class " + name + " runs without delays: " + e);
      return null;
    }
  }
}
