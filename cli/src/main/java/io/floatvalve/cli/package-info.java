/** The command {@code floatvalve}. Its options are stable; its classes are no API. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.cli;
