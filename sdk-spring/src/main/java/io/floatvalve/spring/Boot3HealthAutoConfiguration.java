package io.floatvalve.spring;

import io.floatvalve.Health;
import io.floatvalve.Messaging;
import io.floatvalve.spring.internal.connection.BootBeans;
import io.floatvalve.spring.internal.connection.MessagingBeans;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.util.ClassUtils;

/**
 * Does on Spring Boot 3 what {@link FloatvalveHealthIndicator} does on Boot 4. It uses reflection,
 * because Boot 4, with which the starter is compiled, has moved the types for health.
 */
@AutoConfiguration(after = FloatvalveAutoConfiguration.class)
@ConditionalOnBean(Messaging.class)
@ConditionalOnClass(name = Boot3HealthAutoConfiguration.PACKAGE + "HealthIndicator")
@Conditional(OnHealthEnabled.class)
final class Boot3HealthAutoConfiguration {
  static final String PACKAGE = "org.springframework.boot.actuate.health.";

  @Bean
  @ConditionalOnMissingBean(name = "floatvalveHealthContributor")
  static Indicator floatvalveHealthContributor(ConfigurableListableBeanFactory beans) {
    return new Indicator(new MessagingBeans(beans));
  }

  static final class Indicator implements FactoryBean<Object>, InvocationHandler {
    private final MessagingBeans all;

    Indicator(MessagingBeans all) {
      this.all = all;
    }

    @Override
    public Class<?> getObjectType() {
      return type("HealthIndicator");
    }

    @Override
    public Object getObject() {
      return Proxy.newProxyInstance(
          getClass().getClassLoader(), new Class<?>[] {getObjectType()}, this);
    }

    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object[] arguments)
        throws Throwable {
      return switch (method.getName()) {
        case "health" -> health();
        case "equals" -> proxy == arguments[0];
        case "hashCode", "toString" -> method.invoke(this);
        default -> InvocationHandler.invokeDefault(proxy, method, arguments);
      };
    }

    private @Nullable Object health() {
      List<Health> healths = all.forMonitoring().values().stream().map(Messaging::health).toList();
      Health.Status status =
          healths.stream().map(Health::status).max(Enum::compareTo).orElse(Health.Status.UP);
      Object builder = BeanUtils.instantiateClass(type("Health$Builder"));
      BootBeans.call(builder, status == Health.Status.DOWN ? "down" : "up");
      BootBeans.call(builder, "withDetail", "status", status);
      BootBeans.call(
          builder,
          "withDetail",
          "findings",
          healths.stream().flatMap(each -> each.findings().stream()).toList());
      return BootBeans.call(builder, "build");
    }

    private static Class<?> type(String name) {
      return ClassUtils.resolveClassName(PACKAGE + name, Indicator.class.getClassLoader());
    }
  }
}
