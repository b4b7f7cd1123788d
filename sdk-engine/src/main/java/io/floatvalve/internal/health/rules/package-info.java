/** Pure rules that turn a snapshot of a publisher or consumer into findings with advice. */
@NullMarked
package io.floatvalve.internal.health.rules;

import org.jspecify.annotations.NullMarked;
