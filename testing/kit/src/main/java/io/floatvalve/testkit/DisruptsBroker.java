package io.floatvalve.testkit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Marks a test, or a class of tests, that stops its broker, raises an alarm, or changes a setting
 * of the whole broker. Such tests run one at a time, on a broker that the other tests do not use.
 * Their parameters of type {@link RabbitNode} or {@link PulsarNode} receive this broker, also those
 * of the constructor.
 */
@Documented
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@ResourceLock("the broker that tests may disrupt")
public @interface DisruptsBroker {
  /** Finds the annotation. */
  final class Marked {
    private Marked() {}

    /** Returns whether a test or its class has the annotation. */
    public static boolean is(ExtensionContext test) {
      return AnnotationSupport.isAnnotated(test.getTestMethod(), DisruptsBroker.class)
          || AnnotationSupport.isAnnotated(test.getTestClass(), DisruptsBroker.class);
    }
  }
}
