package io.floatvalve.testkit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Marks a test, or a class of tests, that needs a Pulsar broker.
 *
 * <p>Without a broker, the test is skipped and the reason is printed. If the environment has {@code
 * CI=true}, it fails instead, so that a build cannot pass without tests. Test methods, life-cycle
 * methods and constructors can have a parameter of type {@link PulsarNode}. It receives {@link
 * PulsarNode#shared}, unless the test is marked with {@link DisruptsBroker}.
 */
@Documented
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Tag("pulsar")
@ExtendWith({NeedsPulsarExtension.class, FailureReportExtension.class})
public @interface NeedsPulsar {
  /**
   * Whether the test starts, stops or suspends brokers, or uses a node's proxy. Such a test needs a
   * private broker, and is skipped if only the address of a running broker is known.
   */
  boolean ownProcess() default false;
}
