package io.floatvalve.spring.internal.connection;

import io.floatvalve.Event;
import io.floatvalve.Interceptor;
import io.floatvalve.spring.FloatvalveConnectionDetails;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/**
 * The settings for the builders of {@code RabbitMessaging} and {@code PulsarMessaging}.
 *
 * @param interceptors in the order in which they are called
 * @param events called with each event of Floatvalve
 */
public record BrokerSettings(
    FloatvalveConnectionDetails connection,
    Duration closeTimeout,
    List<Interceptor> interceptors,
    Consumer<Event> events) {}
