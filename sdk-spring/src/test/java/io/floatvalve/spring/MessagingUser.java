package io.floatvalve.spring;

import io.floatvalve.Messaging;

/** A bean that makes the starter create its {@link Messaging} at startup. */
record MessagingUser(Messaging messaging) {}
