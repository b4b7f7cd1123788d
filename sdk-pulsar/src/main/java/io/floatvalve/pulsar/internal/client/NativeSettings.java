package io.floatvalve.pulsar.internal.client;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.Authentication;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets an application change settings of Pulsar's client with the client's own builder, for example
 * {@code ProducerBuilder}.
 *
 * <p>The application receives a proxy of the builder. The proxy records each setting, because the
 * builders have no getters. It ignores the settings that only Floatvalve may change.
 *
 * @param <B> the interface of the builder
 */
public final class NativeSettings<B> {
  private static final Logger LOG = LoggerFactory.getLogger(NativeSettings.class);
  private static final Set<String> PLUGIN_PARAMETERS = Set.of("authParams", "authParamMap");

  private final Class<?> type;
  private final Set<String> reserved;
  private final Consumer<? super B> settings;
  private final Set<String> logged = ConcurrentHashMap.newKeySet();

  /**
   * Stores the application's function. It is called by {@link #applyTo}.
   *
   * @param type the interface {@code B}
   * @param reserved the builder methods that the application cannot use. Their calls are ignored
   */
  public NativeSettings(Class<?> type, Set<String> reserved, Consumer<? super B> settings) {
    this.type = type;
    this.reserved = reserved;
    this.settings = settings;
  }

  /**
   * Applies the application's settings to a builder. Returns the values that the application has
   * set.
   */
  public Values applyTo(B builder) {
    return applyTo(builder, defaults -> {});
  }

  /**
   * Applies defaults, then the application's settings.
   *
   * @param defaults sets the defaults that {@code loadConf} would {@linkplain
   *     ConfigurationKeys#isNotCopied forget}
   */
  @SuppressWarnings("unchecked") // the proxy implements `type`, which is B
  public Values applyTo(B builder, Consumer<? super B> defaults) {
    Recorder recorder = new Recorder(builder);
    B proxy =
        (B) Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, recorder::handle);
    defaults.accept(proxy);
    recorder.values.arguments.clear();
    settings.accept(proxy);
    return recorder.values;
  }

  private boolean isReserved(String method) {
    if (reserved.contains(method) && logged.add(method)) {
      LOG.warn("{}.{} is ignored: Floatvalve needs its own value", type.getSimpleName(), method);
    }
    return reserved.contains(method);
  }

  private interface Call {
    void repeat() throws Throwable;
  }

  /** Passes the calls of the proxy to one builder. */
  private final class Recorder {
    private final B builder;
    private final Values values = new Values();
    private final List<Call> forgottenByLoadConf = new ArrayList<>();

    Recorder(B builder) {
      this.builder = builder;
    }

    @Nullable Object handle(Object proxy, Method method, @Nullable Object @Nullable [] arguments)
        throws Throwable {
      String name = method.getName();
      if (method.getDeclaringClass() == Object.class) {
        return invoke(method, builder, arguments);
      }
      if (method.getReturnType() != type || name.equals("clone")) {
        throw new UnsupportedOperationException(
            type.getSimpleName()
                + "."
                + name
                + " cannot be used here: call only methods that change settings");
      }
      if (name.equals("loadConf") && arguments != null && arguments[0] instanceof Map<?, ?> map) {
        load(method, map);
      } else if (name.equals("authentication") && arguments != null && arguments.length == 2) {
        setPlugin(String.valueOf(arguments[0]), arguments[1]);
      } else if (!isReserved(name)) {
        set(method, arguments);
      }
      return proxy;
    }

    private void set(Method method, @Nullable Object @Nullable [] arguments) throws Throwable {
      Object unused = invoke(method, builder, arguments);
      values.set(method.getName(), arguments);
      if (ConfigurationKeys.isNotCopied(method.getName())) {
        forgottenByLoadConf.add(() -> invoke(method, builder, arguments));
      }
    }

    private void load(Method loadConf, Map<?, ?> map) throws Throwable {
      for (Map.Entry<?, ?> entry : map.entrySet()) {
        String key = String.valueOf(entry.getKey());
        try {
          if (key.equals("authPluginClassName")) {
            loadPlugin(Objects.toString(entry.getValue(), ""), map);
          } else if (entry.getValue() != null && !PLUGIN_PARAMETERS.contains(key)) {
            loadEntry(loadConf, key, entry.getValue());
          }
        } catch (Exception e) {
          // The cause can contain the value, which may be a secret.
          throw new IllegalArgumentException(
              type.getSimpleName()
                  + ".loadConf: '"
                  + key
                  + "' is unknown to Pulsar's client, or its value is invalid");
        }
      }
      for (Call each : forgottenByLoadConf) {
        each.repeat();
      }
    }

    private void loadPlugin(String plugin, Map<?, ?> map) throws Throwable {
      if (plugin.isBlank()) {
        return;
      }
      String text = Objects.toString(map.get("authParams"), "");
      Object entries = map.get("authParamMap");
      setPlugin(plugin, text.isBlank() && entries instanceof Map<?, ?> ? entries : text);
    }

    /** Creates the plugin here, because the builder would not show it. */
    private void setPlugin(String plugin, @Nullable Object textOrMap) throws Throwable {
      Authentication authentication;
      if (textOrMap instanceof Map<?, ?> given) {
        Map<String, String> parameters = new HashMap<>();
        given.forEach((key, value) -> parameters.put(String.valueOf(key), String.valueOf(value)));
        authentication = AuthenticationFactory.create(plugin, parameters);
      } else {
        authentication = AuthenticationFactory.create(plugin, Objects.toString(textOrMap, ""));
      }
      set(setter("authentication", authentication), new Object[] {authentication});
    }

    private void loadEntry(Method loadConf, String key, Object value) throws Throwable {
      String name = ConfigurationKeys.method(key);
      if (isReserved(name)) {
        return;
      }
      if (ConfigurationKeys.isNotCopied(name)) {
        set(setter(name, value), new Object[] {value});
      } else if (key.equals("encryptionKeys")) {
        for (Object each : (Iterable<?>) value) {
          set(setter("addEncryptionKey", each), new Object[] {each});
        }
      } else {
        Object unused = invoke(loadConf, builder, new Object[] {Map.of(key, value)});
        TimeUnit unit = ConfigurationKeys.unit(name);
        values.set(
            name,
            unit == null
                ? new Object[] {value}
                : new Object[] {Double.valueOf(value.toString()), unit});
      }
    }

    private Method setter(String name, Object value) {
      return Arrays.stream(type.getMethods())
          .filter(each -> each.getName().equals(name) && each.getParameterCount() == 1)
          .filter(each -> each.getParameterTypes()[0].isInstance(value))
          .findAny()
          .orElseThrow();
    }
  }

  private static @Nullable Object invoke(
      Method method, Object target, @Nullable Object @Nullable [] arguments) throws Throwable {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause() == null ? e : e.getCause();
    }
  }

  /** The values that the application has set. Each value has the name of its builder method. */
  public static final class Values {
    private final Map<String, Object[]> arguments = new HashMap<>();

    private void set(String name, @Nullable Object @Nullable [] given) {
      arguments.put(name, given == null ? new Object[0] : given);
    }

    public boolean has(String name) {
      return arguments.containsKey(name);
    }

    /** Returns the first argument of a setting, or null if the application did not set it. */
    public @Nullable Object find(String name) {
      Object[] set = arguments.get(name);
      return set == null ? null : set[0];
    }

    /**
     * Returns the first argument of a setting, or the default if the application did not set it.
     */
    @SuppressWarnings("unchecked") // the caller names a method with a parameter of this type
    public <V> V get(String name, V defaultValue) {
      Object set = find(name);
      return set == null ? defaultValue : (V) convert(set, defaultValue);
    }

    /** Gives a value the type of the example. {@code loadConf} also takes values as text. */
    private static Object convert(Object value, Object example) {
      if (example.getClass().isInstance(value)) {
        return value;
      }
      String text = value.toString().strip();
      if (example instanceof Boolean) {
        return value instanceof Number number ? number.intValue() != 0 : Boolean.parseBoolean(text);
      }
      if (example instanceof Integer) {
        return (int) Double.parseDouble(text);
      }
      if (example instanceof Enum<?> constant) {
        return Enum.valueOf(constant.getDeclaringClass(), text);
      }
      return example instanceof String ? text : value;
    }

    /**
     * Returns a setting whose arguments are a number and a {@code TimeUnit}, or the default if the
     * application did not set it.
     */
    public java.time.Duration duration(String name, java.time.Duration defaultValue) {
      Object[] given = arguments.get(name);
      return given == null
          ? defaultValue
          : java.time.Duration.of(
              ((Number) given[0]).longValue(), ((TimeUnit) given[1]).toChronoUnit());
    }
  }
}
