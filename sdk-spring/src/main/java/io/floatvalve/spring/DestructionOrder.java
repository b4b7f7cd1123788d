package io.floatvalve.spring;

import io.floatvalve.Messaging;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.util.ClassUtils;

/**
 * Keeps {@link Messaging} open until the thread pools have ended, whose jobs may publish, and keeps
 * the databases open until it has closed, because its callbacks may save messages.
 *
 * <p>Spring destroys beans in the reverse order of their creation, and cannot postpone one. Moving
 * a pool or {@code Messaging} forward would take it from the beans in between. So when the turn of
 * a bean comes too early, this class destroys the following beans first, in Spring's order. For
 * example, if Spring has created a pool, {@code Messaging}, a cache and a database, the order is:
 * cache, pool, {@code Messaging}, database.
 *
 * <p>So the last jobs of a pool can still publish, although requesters may already be closed. While
 * {@code Messaging} stays open for those jobs, a publisher closes after 2 to 4 s without a confirm,
 * so that blocked jobs can still save their messages.
 *
 * <p>Callbacks of publish futures may need other beans, so this class waits for them after each
 * pool. It also waits after other beans, but for only 3 s in total. Once that time is used up, the
 * callbacks of a {@code @PreDestroy} method can rely only on the databases, unless its bean depends
 * on {@code Messaging}.
 */
final class DestructionOrder {
  /** While a job keeps publishing, the wait after each further bean would find new messages. */
  private static final long MAX_WAITED_NANOS = TimeUnit.SECONDS.toNanos(3);

  private enum Kind {
    MESSAGING,
    DATABASE,
    POOL,
    OTHER
  }

  private final ConfigurableListableBeanFactory beans;
  private final List<Class<?>> databaseTypes;
  private final Map<String, Kind> created = Collections.synchronizedMap(new LinkedHashMap<>());

  DestructionOrder(ConfigurableListableBeanFactory beans) {
    this.beans = beans;
    ClassLoader loader = beans.getBeanClassLoader();
    this.databaseTypes =
        Stream.of("javax.sql.DataSource", "jakarta.persistence.EntityManagerFactory")
            .filter(name -> ClassUtils.isPresent(name, loader))
            .<Class<?>>map(name -> ClassUtils.resolveClassName(name, loader))
            .toList();
  }

  /** Must be called for each bean, when it is complete. */
  void add(Object bean, String name) {
    if (beans.containsBeanDefinition(name) && beans.getBeanDefinition(name).isSingleton()) {
      Kind kind = kindOf(bean);
      if (kind == Kind.MESSAGING || kind == Kind.DATABASE || hasDestroyMethod(bean, name)) {
        created.putIfAbsent(name, kind);
      }
    }
  }

  /** Spring leaves the other beans in place, so that jobs can still look up an event listener. */
  private boolean hasDestroyMethod(Object bean, String name) {
    BeanDefinition definition = beans.getMergedBeanDefinition(name);
    String method = definition.getDestroyMethodName();
    boolean declared =
        RootBeanDefinition.INFER_METHOD.equals(method)
            ? Stream.of("close", "shutdown")
                .anyMatch(each -> ClassUtils.hasMethod(bean.getClass(), each))
            : method == null ? bean instanceof AutoCloseable : !method.isEmpty();
    boolean annotated =
        definition instanceof RootBeanDefinition root
            && !root.getExternallyManagedDestroyMethods().isEmpty();
    return declared || annotated || bean instanceof DisposableBean;
  }

  boolean isDatabase(Object bean) {
    return kindOf(bean) == Kind.DATABASE;
  }

  private Kind kindOf(Object bean) {
    Class<?> product = bean instanceof FactoryBean<?> factory ? factory.getObjectType() : null;
    Class<?> type = product == null ? bean.getClass() : product;
    if (Messaging.class.isAssignableFrom(type)) {
      return Kind.MESSAGING;
    }
    if (databaseTypes.stream().anyMatch(each -> each.isAssignableFrom(type))) {
      return Kind.DATABASE;
    }
    return Executor.class.isAssignableFrom(type) ? Kind.POOL : Kind.OTHER;
  }

  /**
   * Destroys the beans that this database or {@code Messaging} must outlive.
   *
   * @param finishPublishes runs the outstanding callbacks, while the beans that they use still
   *     exist
   */
  void destroyOthersBefore(String name, Runnable finishPublishes) {
    Kind kind = created.get(name);
    List<String> messagings = namesOf(Kind.MESSAGING);
    if (kind == null || messagings.isEmpty()) {
      return;
    }
    Set<String> staying = new HashSet<>();
    messagings.forEach(each -> addWithDependencies(each, staying));
    namesOf(Kind.DATABASE).forEach(each -> addWithDependencies(each, staying));
    List<String> following =
        following(
            name, kind == Kind.DATABASE ? Set.of(Kind.POOL, Kind.MESSAGING) : Set.of(Kind.POOL));
    if (!staying.containsAll(following)) {
      messagings.forEach(each -> destroy(List.of(beans.getDependentBeans(each)), staying));
      finishPublishes.run();
      destroyInTurn(following, staying, finishPublishes);
    }
    if (kind == Kind.DATABASE) {
      destroy(messagings, Set.of());
    }
  }

  /** A bean may publish while it is destroyed, and its callbacks may need the next bean. */
  private void destroyInTurn(List<String> names, Set<String> except, Runnable finishPublishes) {
    List<String> pools = namesOf(Kind.POOL);
    long waitedNanos = 0;
    for (String each : names) {
      destroy(List.of(each), except);
      if (pools.contains(each)) {
        finishPublishes.run();
      } else if (waitedNanos < MAX_WAITED_NANOS) {
        long start = System.nanoTime();
        finishPublishes.run();
        waitedNanos += System.nanoTime() - start;
      }
    }
  }

  /** Returns the beans that Spring would destroy after this one, up to the last of these kinds. */
  private List<String> following(String name, Set<Kind> upTo) {
    return reversed(
        oldestFirst()
            .takeWhile(each -> !each.equals(name))
            .dropWhile(each -> !upTo.contains(created.getOrDefault(each, Kind.OTHER))));
  }

  private List<String> namesOf(Kind kind) {
    return reversed(oldestFirst().filter(each -> created.get(each) == kind));
  }

  private Stream<String> oldestFirst() {
    return Stream.of(created.keySet().toArray(String[]::new));
  }

  private static List<String> reversed(Stream<String> names) {
    List<String> list = new ArrayList<>(names.toList());
    Collections.reverse(list);
    return list;
  }

  private void addWithDependencies(String name, Set<String> into) {
    if (into.add(name)) {
      for (String each : beans.getDependenciesForBean(name)) {
        addWithDependencies(each, into);
      }
    }
  }

  private void destroy(List<String> names, Set<String> except) {
    if (beans instanceof DefaultSingletonBeanRegistry registry) {
      for (String each : names) {
        if (!except.contains(each)) {
          registry.destroySingleton(each);
          created.remove(each);
        }
      }
    }
  }
}
