/**
 * The rules for JSON, without any type of Jackson. The codecs for Jackson 2 and 3 only connect them
 * to their version.
 */
@NullMarked
package io.floatvalve.internal.json;

import org.jspecify.annotations.NullMarked;
