package io.floatvalve.json;

import static org.instancio.Select.all;
import static org.instancio.Select.allBooleans;
import static org.instancio.Select.fields;

import java.time.Instant;
import java.util.Date;
import java.util.Set;
import org.instancio.Instancio;
import org.instancio.InstancioApi;
import org.instancio.settings.Keys;

/** A message class, with the {@link Form forms} and {@link Kind kinds} that it is made of. */
record Sample(Class<?> type, Set<Enum<?>> parts) {
  /** Each boolean is true, so that a lost one differs from its initial value. */
  Object filled(long seed) {
    InstancioApi<?> value =
        Instancio.of(type)
            .withSeed(seed)
            .withMaxDepth(12)
            .withSetting(Keys.COLLECTION_MAX_SIZE, 2)
            .withSetting(Keys.MAP_MAX_SIZE, 2)
            .withSetting(Keys.ARRAY_MAX_SIZE, 2)
            .lenient()
            .ignore(fields().named("rawValues")) // docker-java tells Jackson to ignore it
            .set(allBooleans(), true)
            .supply(all(Object.class), random -> random.digits(3))
            .supply(
                all(Date.class),
                random -> Date.from(Instant.ofEpochMilli(random.longRange(0, 1L << 41))));
    for (Enum<?> part : parts) {
      if (part instanceof Kind kind && kind.values != null) {
        value.supply(fields().named(kind.field), kind.values::apply);
        value.supply(fields().named("_" + kind.field), kind.values::apply);
      }
    }
    return value.create();
  }

  @Override
  public String toString() {
    return parts.isEmpty() ? type.getName() : type.getSimpleName() + parts;
  }
}
