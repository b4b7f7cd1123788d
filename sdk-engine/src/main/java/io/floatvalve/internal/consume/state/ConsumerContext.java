package io.floatvalve.internal.consume.state;

/**
 * What nearly every part of a consumer needs. It must hold no other part, so that a constructor
 * still shows which parts a class can call.
 */
public record ConsumerContext(
    ConsumerSettings settings, ConsumerState state, ConsumerEvents events, ConsumerTimer timer) {}
