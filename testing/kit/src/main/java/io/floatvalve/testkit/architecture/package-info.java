/** Checks of the code's structure that the tests of {@code sdk-engine} need too. */
@NullMarked
package io.floatvalve.testkit.architecture;

import org.jspecify.annotations.NullMarked;
