/** The main class of the Pulsar proxy that the test kit starts. */
@NullMarked
package io.floatvalve.testkit.pulsarproxy;

import org.jspecify.annotations.NullMarked;
