package io.floatvalve.benchmarks.outbox;

import java.util.Locale;
import java.util.stream.Stream;

/** A library with its settings. They run in this order. */
enum Contestant {
  FLOATVALVE,
  FLOATVALVE_IN_SPRING,
  GRUELBOX,
  GRUELBOX_TUNED,
  NAMASTACK,
  NAMASTACK_TUNED,
  MODULITH,
  MODULITH_TUNED,
  FLOATVALVE_AGAIN;

  boolean isPeer() {
    return !name().startsWith("FLOATVALVE");
  }

  /** Returns false for the jars of another contestant, which Spring Boot would start too. */
  boolean needs(String jar) {
    if (jar.contains("sdk-spring")) {
      return this == FLOATVALVE_IN_SPRING;
    }
    return Stream.of("/io/namastack/", "/org/springframework/modulith/")
        .filter(jar::contains)
        .allMatch(group -> group.contains(toString().replace("-tuned", "")));
  }

  Library start(Database database, Broker broker, String destination) throws Exception {
    boolean tuned = name().endsWith("_TUNED");
    return switch (this) {
      case FLOATVALVE, FLOATVALVE_AGAIN -> new Floatvalve(database.pool(), broker, destination);
      case FLOATVALVE_IN_SPRING -> new FloatvalveInSpring(database.pool(), broker, destination);
      case GRUELBOX, GRUELBOX_TUNED -> new Gruelbox(database, broker.sender(destination), tuned);
      case NAMASTACK, NAMASTACK_TUNED -> new Namastack(database, broker.sender(destination), tuned);
      case MODULITH, MODULITH_TUNED -> new Modulith(database, broker.sender(destination), tuned);
    };
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
