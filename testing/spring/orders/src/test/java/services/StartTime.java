package services;

import io.floatvalve.Codec;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Measures how much Floatvalve's starter delays the start of a Spring Boot application. */
final class StartTime {
  private static final int PAIRS = 9;

  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration
  static class WithoutFloatvalve {
    public static void main(String[] args) {
      SpringApplication.run(WithoutFloatvalve.class, args);
    }
  }

  /** An application with a publisher and a consumer, so that its start includes connecting. */
  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration
  static class WithFloatvalve {
    public static void main(String[] args) {
      SpringApplication.run(WithFloatvalve.class, args);
    }

    @Bean
    Publisher<String> publisher(Messaging messaging) {
      return messaging.publisher("start", Codec.text()).open();
    }

    @Bean
    MessageConsumer consumer(Messaging messaging) {
      messaging.declare("start");
      return messaging.consumer("start", Codec.text()).start(delivery -> {});
    }
  }

  /** The duration of a start, and the CPU time that it used. */
  private record Start(double seconds, double cpuSeconds) {}

  public static void main(String[] args) throws Exception {
    double[] addedSeconds = new double[PAIRS];
    double[] addedCpuSeconds = new double[PAIRS];
    try (RabbitNode broker = RabbitNode.start()) {
      for (int i = 0; i < PAIRS; i++) {
        Start without =
            start(
                WithoutFloatvalve.class,
                Service.FLOATVALVE_JARS + "|" + Service.SPRING_RABBIT_JARS,
                "");
        Start with = start(WithFloatvalve.class, Service.SPRING_RABBIT_JARS, broker.uri());
        addedSeconds[i] = with.seconds - without.seconds;
        addedCpuSeconds[i] = with.cpuSeconds - without.cpuSeconds;
        System.out.println("without the starter: " + without + ", with it: " + with);
      }
    }
    printAddedTime("time", addedSeconds);
    printAddedTime("CPU time", addedCpuSeconds);
  }

  private static void printAddedTime(String what, double[] seconds) {
    Arrays.sort(seconds);
    System.out.printf(
        "The starter adds %.0f ms of %s (median), from %.0f to %.0f%n",
        seconds[PAIRS / 2] * 1000, what, seconds[0] * 1000, seconds[PAIRS - 1] * 1000);
  }

  private static Start start(Class<?> application, String excludedJars, String uri)
      throws Exception {
    List<String> command =
        List.of(
            "-cp",
            Service.classPathWithout(excludedJars),
            application.getName(),
            "--spring.datasource.url=jdbc:h2:mem:start",
            "--floatvalve.uri=" + uri);
    try (Service service = Service.start(command, Path.of("target", "start.log"))) {
      return new Start(service.startSeconds(), service.cpuSeconds());
    }
  }
}
