package io.floatvalve.spring.internal;

import io.floatvalve.Delivery;
import jakarta.validation.valueextraction.ExtractedValue;
import jakarta.validation.valueextraction.ValueExtractor;

/**
 * Lets Bean Validation read {@code Delivery<@Valid T>}. Without it, every call of a validated bean
 * with such a parameter fails.
 */
public final class DeliveryValueExtractor implements ValueExtractor<Delivery<@ExtractedValue ?>> {
  /** Called by the {@link java.util.ServiceLoader}. */
  public DeliveryValueExtractor() {}

  @Override
  public void extractValues(Delivery<?> delivery, ValueReceiver receiver) {
    receiver.value(null, delivery.value());
  }
}
