/** Reads payloads as other programs write them, for all codecs of text and JSON. */
@NullMarked
package io.floatvalve.internal.codec;

import org.jspecify.annotations.NullMarked;
