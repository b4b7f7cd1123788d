package io.floatvalve.internal.health;

/** One line of an explanation, such as {@code prefetch 100 messages}. */
public record Fact(String name, String value) {}
