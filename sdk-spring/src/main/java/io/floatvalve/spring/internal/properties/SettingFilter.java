package io.floatvalve.spring.internal.properties;

import io.floatvalve.internal.spi.start.Setting;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Passes the value of a property to a builder, if the property is set and may change that setting.
 * For example, a default must not replace what the application's code has set.
 */
record SettingFilter(Predicate<Setting> applies) {

  <V> void set(Setting setting, @Nullable V value, Consumer<V> setter) {
    if (value != null && applies.test(setting)) {
      setter.accept(value);
    }
  }
}
