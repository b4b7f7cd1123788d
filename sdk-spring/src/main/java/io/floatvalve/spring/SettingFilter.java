package io.floatvalve.spring;

import io.floatvalve.internal.spi.Setting;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Passes the value of a property if it is set, and if it may decide its setting. */
record SettingFilter(Predicate<Setting> applies) {

  <V> Optional<V> pass(Setting setting, @Nullable V value) {
    return applies.test(setting) ? Optional.ofNullable(value) : Optional.empty();
  }
}
