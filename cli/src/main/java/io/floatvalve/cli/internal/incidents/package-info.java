/** Finds the incidents of a run, and their causes. */
@NullMarked
package io.floatvalve.cli.internal.incidents;

import org.jspecify.annotations.NullMarked;
