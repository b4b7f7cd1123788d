/** Tests of what is published: the public API and the dependencies of each module. */
package io.floatvalve.published;
