/** The beans of the outbox and the inbox. They need floatvalve-jdbc and spring-jdbc. */
@NullMarked
package io.floatvalve.spring.internal.outbox;

import org.jspecify.annotations.NullMarked;
