package io.floatvalve.spring;

import io.floatvalve.MessagingException;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.core.env.Environment;

/**
 * The properties {@code floatvalve.KIND.NAME.*}. They are bound for each name when it is used, and
 * not as a map, because the keys of a map lose the dots that many queues have in their names.
 */
final class NamedProperties<P> {
  private static final int MAX_LISTED_NAMES = 100;

  private final Environment environment;
  private final String kind;
  private final String prefix;
  private final Class<P> type;
  private final Set<String> names = ConcurrentHashMap.newKeySet();
  private final Set<String> used = ConcurrentHashMap.newKeySet();

  NamedProperties(Environment environment, String kind, Class<P> type) {
    this.environment = environment;
    this.kind = kind;
    this.prefix = "floatvalve." + kind;
    this.type = type;
  }

  /** Calls the action if there are properties for this name. */
  void apply(String name, Consumer<P> action) {
    if (names.size() < MAX_LISTED_NAMES) {
      names.add(name);
    }
    try {
      Stream.of(prefix + "[" + name + "]", prefix + "." + name)
          .map(each -> ConfigurationPropertyName.adapt(each, '.'))
          .forEach(
              each ->
                  Binder.get(environment)
                      .bind(each, Bindable.of(type), new RecordUse())
                      .ifBound(action));
    } catch (IllegalArgumentException e) {
      throw new MessagingException(
          "A property of " + prefix + "." + name + " is wrong: " + e.getMessage(), e);
    }
  }

  /** Describes the properties that {@link #apply} has not used, if there are any. */
  Optional<String> describeUnused() {
    Set<String> unused = new TreeSet<>();
    for (var source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource all) {
        all.stream()
            .filter(ConfigurationPropertyName.of(prefix)::isAncestorOf)
            .filter(each -> !used.contains(key(each)))
            .forEach(each -> unused.add(each.toString()));
      }
    }
    return unused.isEmpty()
        ? Optional.empty()
        : Optional.of(
            "The properties %s have no effect: the name or the setting is unknown, or the value is empty. The %s of this application are %s."
                .formatted(unused, kind, new TreeSet<>(names)));
  }

  /** Returns the same text for a list and its elements, and for all spellings of a property. */
  private static String key(ConfigurationPropertyName name) {
    return name.toString()
        .toLowerCase(Locale.ROOT)
        .replaceAll("[^a-z0-9]", "")
        .replaceAll("\\d+$", "");
  }

  private final class RecordUse implements BindHandler {
    @Override
    public Object onSuccess(
        ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) {
      used.add(key(name));
      return result;
    }
  }
}
