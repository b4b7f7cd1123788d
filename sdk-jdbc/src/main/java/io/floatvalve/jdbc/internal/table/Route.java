package io.floatvalve.jdbc.internal.table;

import io.floatvalve.internal.spi.Address;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Where rows go: a destination on a kind of broker.
 *
 * @param id a hash of the two texts, which keeps them out of indexes and statements
 * @param broker such as {@code rabbitmq(/)} or {@code pulsar}
 * @param destination such as {@code queue(orders)}
 */
public record Route(long id, String broker, String destination) {
  public static Route of(String broker, Address address) {
    String destination = prefix(address.kind()) + address.name() + ")";
    return new Route(Hashes.of(broker, destination).getLong(), broker, destination);
  }

  private static String prefix(Address.Kind kind) {
    return kind.name().toLowerCase(Locale.ROOT) + "(";
  }

  /** Returns nothing for a destination that this version does not know. */
  public Optional<Address> address() {
    for (Address.Kind kind : Address.Kind.values()) {
      if (destination.startsWith(prefix(kind)) && destination.endsWith(")")) {
        String name = destination.substring(prefix(kind).length(), destination.length() - 1);
        return Optional.of(new Address(kind, name, kind == Address.Kind.QUEUE ? name : ""));
      }
    }
    return Optional.empty();
  }

  /** Returns the number that all rows with this key share. A row without a key has its own. */
  long laneOf(@Nullable String key) {
    return key == null
        ? ThreadLocalRandom.current().nextLong()
        : Hashes.of(broker, destination, key).getLong();
  }
}
