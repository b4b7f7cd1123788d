/** Replaces the instances of a service, once with Floatvalve and once with the plain client. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.deployments;
