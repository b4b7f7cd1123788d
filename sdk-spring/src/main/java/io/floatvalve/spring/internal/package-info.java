/** Classes that other libraries load by name. They are not part of the API. */
@NullMarked
package io.floatvalve.spring.internal;

import org.jspecify.annotations.NullMarked;
