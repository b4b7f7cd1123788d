package io.floatvalve.testkit.contract;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;

/**
 * Marks a contract that also runs on the other supported versions of each broker. Each feature of
 * the protocols that Floatvalve uses needs one such contract.
 */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@Tag("all-versions")
@interface AllBrokerVersions {}
