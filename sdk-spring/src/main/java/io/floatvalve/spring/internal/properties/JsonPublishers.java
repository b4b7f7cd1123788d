package io.floatvalve.spring.internal.properties;

import io.floatvalve.spring.internal.json.MapperCodec;
import java.lang.reflect.Type;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Passes the codecs of publishers to a check, which throws to keep a publisher from opening. The
 * check needs other beans, so it is made later for the publishers that open while those are
 * created. Thread-safe.
 */
public final class JsonPublishers {
  private final Map<Type, MapperCodec<?>> opened = new ConcurrentHashMap<>();

  /** A service may open a publisher for each job, and the check inspects classes and logs. */
  private final Set<Type> passed = ConcurrentHashMap.newKeySet();

  private volatile @Nullable Consumer<MapperCodec<?>> check;

  JsonPublishers() {}

  /** Checks the publishers that are open already, and from now on each one before it opens. */
  public void startChecking(Consumer<MapperCodec<?>> check) {
    this.check = check;
    opened.values().forEach(this::checkIfPossible);
  }

  void beforeOpening(MapperCodec<?> codec) {
    opened.put(codec.type(), codec);
    checkIfPossible(codec);
  }

  private void checkIfPossible(MapperCodec<?> codec) {
    Consumer<MapperCodec<?>> current = check;
    if (current != null && !passed.contains(codec.type())) {
      current.accept(codec);
      passed.add(codec.type());
    }
  }
}
