package io.floatvalve.spring;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

/** Starts a consumer for each method with {@link FloatvalveListener}. */
final class Listeners {
  private final ConfigurableListableBeanFactory beans;
  private final Environment environment;

  Listeners(ConfigurableListableBeanFactory beans, Environment environment) {
    this.beans = beans;
    this.environment = environment;
  }

  /** Also creates lazy beans that have such a method. */
  void startAll() {
    for (String name : beans.getBeanNamesForType(Object.class)) {
      Class<?> type = AutoProxyUtils.determineTargetClass(beans, name);
      if (type != null
          && !ScopedProxyUtils.isScopedTarget(name)
          && !type.getName().startsWith("org.springframework.")) {
        Class<?> own = ClassUtils.getUserClass(type);
        annotatedMethods(own).forEach((method, listener) -> start(name, own, method, listener));
      }
    }
  }

  private static Map<Method, FloatvalveListener> annotatedMethods(Class<?> type) {
    MethodIntrospector.MetadataLookup<FloatvalveListener> lookup =
        method -> AnnotatedElementUtils.findMergedAnnotation(method, FloatvalveListener.class);
    try {
      return MethodIntrospector.selectMethods(type, lookup);
    } catch (IllegalStateException e) { // a library whose methods name its optional dependencies
      LoggerFactory.getLogger(Listeners.class).debug("Cannot read the methods of {}", type, e);
      return Map.of();
    }
  }

  private void start(String beanName, Class<?> type, Method method, FloatvalveListener listener) {
    Object bean = beans.getBean(beanName);
    try {
      ListenerMethod handler = new ListenerMethod(bean, type, method);
      start(builder(listener, new ListenerCodecs(beans).of(handler)), handler, listener);
    } catch (RuntimeException e) {
      throw new MessagingException(
          "@FloatvalveListener on %s.%s cannot start: %s"
              .formatted(type.getName(), method.getName(), e.getMessage()),
          e);
    }
  }

  private <T> void start(
      ConsumerBuilder<T> builder, ListenerMethod handler, FloatvalveListener listener) {
    Optional<Integer> size = number("batchSize", listener.batchSize());
    Optional<Duration> wait = text(listener.batchWait()).map(DurationStyle::detectAndParse);
    if (handler.takesBatch()) {
      builder.startBatch(
          size.orElse(100), wait.orElse(Duration.ofMillis(100)), handler::handleBatch);
    } else if (size.isPresent() || wait.isPresent()) {
      throw new IllegalArgumentException("batchSize and batchWait need a List parameter");
    } else {
      builder.start(handler::handle);
    }
  }

  private ConsumerBuilder<?> builder(FloatvalveListener listener, Codec<?> codec) {
    String source =
        text(listener.value())
            .orElseThrow(() -> new IllegalArgumentException("the queue or topic is empty"));
    ConsumerBuilder<?> builder = beans.getBean(Messaging.class).consumer(source, codec);
    text(listener.name()).ifPresent(builder::name);
    text(listener.subscription()).ifPresent(builder::subscription);
    text(listener.deadLetter()).ifPresent(builder::deadLetter);
    number("concurrency", listener.concurrency()).ifPresent(builder::concurrency);
    return builder;
  }

  private Optional<String> text(String attribute) {
    if (attribute.contains("#{")) {
      throw new IllegalArgumentException(
          "'" + attribute + "' is an expression. Use a name or a ${placeholder}");
    }
    return Optional.of(environment.resolveRequiredPlaceholders(attribute).strip())
        .filter(text -> !text.isEmpty());
  }

  private Optional<Integer> number(String name, String attribute) {
    Optional<String> text = text(attribute);
    try {
      return text.map(Integer::valueOf);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException(name + " must be a number, was " + text.orElse(""), e);
    }
  }
}
