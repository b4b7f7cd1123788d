/** The tables, their statements, and the stored form of a message. */
@NullMarked
package io.floatvalve.jdbc.internal.table;

import org.jspecify.annotations.NullMarked;
