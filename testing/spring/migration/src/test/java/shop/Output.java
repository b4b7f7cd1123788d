package shop;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.AppenderBase;
import io.floatvalve.Event;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.context.propagation.ContextPropagators;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Collection;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.slf4j.LoggerFactory;
import shop.SwitchedSpansTest.Telemetry;

/**
 * Collects what leaves a process: the log of all libraries but Spring, with Floatvalve's debug
 * lines, and the events, spans and other texts that are passed to it.
 */
final class Output implements AutoCloseable {
  private final Queue<String> lines = new ConcurrentLinkedQueue<>();
  private final Logger root = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
  private final Logger floatvalve = (Logger) LoggerFactory.getLogger("io.floatvalve");
  private final Level levelBefore = floatvalve.getLevel();
  private final AppenderBase<ILoggingEvent> appender =
      new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent line) {
          if (!line.getLoggerName().startsWith("org.springframework.")) {
            add("log", line.getFormattedMessage());
            add("log", ThrowableProxyUtil.asString(line.getThrowableProxy()));
          }
        }
      };

  Output() {
    appender.start();
    root.addAppender(appender);
    floatvalve.setLevel(Level.DEBUG);
  }

  void add(String place, Object value) {
    StringWriter text = new StringWriter().append(String.valueOf(value));
    Object failure = value instanceof Event event ? event.cause() : value;
    if (failure instanceof Throwable thrown) {
      thrown.printStackTrace(new PrintWriter(text));
    }
    text.toString().lines().forEach(line -> lines.add(place + ": " + line));
  }

  OpenTelemetry tracing() {
    SpanExporter exporter =
        new SpanExporter() {
          @Override
          public CompletableResultCode export(Collection<SpanData> spans) {
            for (SpanData span : spans) {
              add("span", List.of(span.getName(), span.getAttributes(), span.getStatus()));
              span.getEvents().forEach(event -> add("span", event.getAttributes()));
            }
            return flush();
          }

          @Override
          public CompletableResultCode flush() {
            return CompletableResultCode.ofSuccess();
          }

          @Override
          public CompletableResultCode shutdown() {
            return flush();
          }
        };
    return new Telemetry(
        SdkTracerProvider.builder().addSpanProcessor(SimpleSpanProcessor.create(exporter)).build(),
        ContextPropagators.noop());
  }

  /** Returns the lines that contain a text. Each begins with its place, such as {@code log: }. */
  List<String> with(String text) {
    return lines.stream().filter(line -> line.contains(text)).distinct().toList();
  }

  @Override
  public void close() {
    floatvalve.setLevel(levelBefore);
    root.detachAppender(appender);
  }
}
