package io.floatvalve.spring.internal.hints;

import static org.springframework.aot.hint.MemberCategory.INVOKE_PUBLIC_METHODS;

import io.floatvalve.Publisher;
import io.floatvalve.spring.internal.listener.ListenerRegistry;
import io.floatvalve.spring.internal.properties.PropertyNames;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.ReflectionHints;
import org.springframework.beans.factory.aot.BeanFactoryInitializationAotContribution;
import org.springframework.beans.factory.aot.BeanFactoryInitializationAotProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.RegisteredBean;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.ResolvableType;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

/**
 * The hints for the classes of the application: its listener methods, their payloads and those of
 * its publisher beans, and the exceptions that its properties name.
 */
final class ApplicationHints implements BeanFactoryInitializationAotProcessor {
  private static final String OUTBOX_PUBLISHER = "io.floatvalve.jdbc.OutboxPublisher";

  @Override
  public BeanFactoryInitializationAotContribution processAheadOfTime(
      ConfigurableListableBeanFactory beans) {
    return (generation, code) -> register(generation.getRuntimeHints().reflection(), beans);
  }

  private static void register(ReflectionHints hints, ConfigurableListableBeanFactory beans) {
    ClassLoader loader = beans.getBeanClassLoader();
    List<Class<?>> called = SpringRabbitHints.calledTypes(loader);
    List<Class<?>> publishers =
        ClassUtils.isPresent(OUTBOX_PUBLISHER, loader)
            ? List.of(Publisher.class, ClassUtils.resolveClassName(OUTBOX_PUBLISHER, loader))
            : List.of(Publisher.class);
    for (String name : beans.getBeanDefinitionNames()) {
      ResolvableType declared = RegisteredBean.of(beans, name).getBeanType();
      Class<?> type = ClassUtils.getUserClass(declared.toClass());
      for (Method each : ListenerRegistry.annotatedMethods(type).keySet()) {
        registerListener(hints, type, each, loader);
      }
      for (Class<?> publisher : publishers) {
        ResolvableType payload = declared.as(publisher).getGeneric(0);
        if (payload.resolve() != null) {
          JsonHints.register(hints, payload.getType(), loader);
        }
      }
      if (called.stream().anyMatch(each -> each.isAssignableFrom(type))) {
        hints.registerType(type, INVOKE_PUBLIC_METHODS);
      }
    }
    Environment environment =
        beans.getBean(ConfigurableApplicationContext.ENVIRONMENT_BEAN_NAME, Environment.class);
    exceptionsIn(environment)
        .filter(name -> ClassUtils.isPresent(name, loader))
        .forEach(name -> hints.registerType(ClassUtils.resolveClassName(name, loader)));
  }

  private static void registerListener(
      ReflectionHints hints, Class<?> beanClass, Method method, @Nullable ClassLoader loader) {
    hints.registerMethod(method, ExecutableMode.INVOKE);
    // If the bean gets a proxy of the JDK, the listener is called through its interface.
    hints.registerMethod(
        ClassUtils.getInterfaceMethodIfPossible(method, beanClass), ExecutableMode.INVOKE);
    for (Type each : method.getGenericParameterTypes()) {
      JsonHints.register(hints, GenericTypeResolver.resolveType(each, beanClass), loader);
    }
  }

  private static Stream<String> exceptionsIn(Environment environment) {
    Binder binder = Binder.get(environment);
    return PropertyNames.below("floatvalve", environment)
        .filter(name -> PropertyNames.key(name).matches(".*(backoffon|noretryon)"))
        .flatMap(
            name -> binder.bind(name, Bindable.listOf(String.class)).orElseGet(List::of).stream());
  }
}
