package examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.pulsar.PulsarConsumerBuilder;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.pulsar.PulsarPublisherBuilder;
import io.floatvalve.rabbitmq.RabbitConsumerBuilder;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.test.InMemoryMessaging;
import java.io.IOException;
import java.io.StringWriter;
import java.lang.reflect.Method;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the code in the README and in the manual compiles, and that the links in all pages
 * are valid.
 */
class DocumentationTest {
  private static final Path ROOT = Path.of("..");

  /**
   * Finds the Java code of a page. Code directly after an HTML comment is left out, because a test
   * in {@code testing/manual} compiles and runs it.
   */
  private static final Pattern CODE =
      Pattern.compile("(?<!-->\n)```java\n(.*?)```", Pattern.DOTALL);

  private static final Pattern ANY_CODE = Pattern.compile("```.*?```", Pattern.DOTALL);
  private static final Pattern LINK = Pattern.compile("\\]\\(([^)#:]*)(?:#([^)]*))?\\)");
  private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)$");
  private static final Pattern SETTING = Pattern.compile("`(\\w+)`");
  private static final Pattern METRIC = Pattern.compile("`([a-z.]+)`");

  /** Declares the names that the code of the pages uses, but does not declare. */
  private static final String DECLARATIONS =
      """
      import com.rabbitmq.client.impl.OAuth2ClientCredentialsGrantCredentialsProvider.*;
      import io.floatvalve.*;
      import io.floatvalve.jackson.JsonCodec;
      import io.floatvalve.jdbc.*;
      import io.floatvalve.micrometer.FloatvalveMetrics;
      import io.floatvalve.opentelemetry.TracingInterceptor;
      import io.floatvalve.pulsar.*;
      import io.floatvalve.rabbitmq.*;
      import io.floatvalve.spring.*;
      import io.floatvalve.test.*;
      import io.micrometer.core.instrument.MeterRegistry;
      import io.opentelemetry.api.OpenTelemetry;
      import java.net.http.HttpResponse;
      import java.nio.file.Path;
      import java.time.*;
      import java.util.concurrent.LinkedBlockingQueue;
      import java.util.concurrent.RejectedExecutionException;
      import java.util.concurrent.atomic.AtomicBoolean;
      import java.util.*;
      import java.util.regex.Pattern;
      import org.apache.pulsar.client.api.BatcherBuilder;
      import org.apache.pulsar.client.api.Schema;
      import org.junit.jupiter.api.AfterEach;
      import org.slf4j.Logger;
      import org.springframework.amqp.rabbit.annotation.RabbitListener;
      import org.springframework.amqp.rabbit.connection.CorrelationData;
      import org.springframework.amqp.rabbit.core.RabbitTemplate;
      import org.springframework.amqp.rabbit.retry.*;
      import org.springframework.beans.factory.annotation.*;
      import org.springframework.context.annotation.*;
      import org.springframework.context.event.EventListener;
      import org.springframework.stereotype.Component;
      import static java.util.concurrent.TimeUnit.SECONDS;
      import static org.assertj.core.api.Assertions.assertThat;

      abstract class Page {
        record Order(String id, String customer) {}
        record Image(String name) {}

        static class Billing {
          Billing(Messaging messaging) {}
          List<Order> billed() { return List.of(); }
        }

        Logger log;
        String secret;
        String uri;
        MeterRegistry registry;
        OpenTelemetry openTelemetry;
        Messaging messaging;
        RabbitTemplate template;
        Publisher<Order> orders;
        Order order;
        List<Order> batch;
        javax.sql.DataSource dataSource;
        Outbox outbox;
        OutboxPublisher<Invoice> invoices;

        abstract void bill(Order order);
        abstract HttpResponse<Void> post(Order order);
        abstract boolean exists(String customer);
        record Invoice() {}
        abstract Invoice invoiceFor(Order order);
        abstract void insertAll(List<Delivery<Order>> deliveries);
        abstract void insert(java.sql.Connection connection, Order order);
        abstract void resize(Image image);
        abstract void retryLater(Message message);
        abstract void runTheTest();

        void codeOfThePage() throws Exception {
      """;

  private static List<Path> pages() throws IOException {
    try (Stream<Path> docs = Files.walk(ROOT.resolve("docs"));
        Stream<Path> others = Files.list(ROOT)) {
      List<Path> pages = new ArrayList<>(Stream.concat(docs, others).toList());
      pages.add(ROOT.resolve("examples/README.md"));
      pages.add(Path.of("orders", "README.md"));
      pages.removeIf(page -> !page.toString().endsWith(".md"));
      return pages;
    }
  }

  /** Compiles all pieces of code at once, each in a package with the name of its page. */
  @Test
  void codeOfTheManual_compiles(@TempDir Path out) throws Exception {
    List<JavaFileObject> sources = new ArrayList<>();
    for (Path page : pages()) {
      String name = page.getFileName().toString().replaceAll("\\W", "_");
      Matcher code = CODE.matcher(Files.readString(page));
      for (int number = 1; code.find(); number++) {
        sources.add(source(name + ".block" + number, code.group(1)));
      }
    }
    StringWriter errors = new StringWriter();

    boolean compiled =
        ToolProvider.getSystemJavaCompiler()
            .getTask(errors, null, null, List.of("-proc:none", "-d", out.toString()), null, sources)
            .call();

    assertThat(compiled).as(errors.toString()).isTrue();
  }

  private static JavaFileObject source(String name, String code) {
    URI file = URI.create("string:///" + name.replace('.', '/') + "/Orders.java");
    return new SimpleJavaFileObject(file, JavaFileObject.Kind.SOURCE) {
      @Override
      public CharSequence getCharContent(boolean ignoreEncodingErrors) {
        return "package "
            + name
            + ";\n"
            + (code.startsWith("import ") ? code : DECLARATIONS + code + "\n}}\n");
      }
    };
  }

  @Test
  void links_areValid() throws IOException {
    List<String> broken = new ArrayList<>();
    for (Path page : pages()) {
      Matcher link = LINK.matcher(ANY_CODE.matcher(Files.readString(page)).replaceAll(""));
      while (link.find()) {
        Path target = link.group(1).isEmpty() ? page : page.resolveSibling(link.group(1));
        String heading = link.group(2);
        if (!Files.exists(target) || (heading != null && !anchors(target).contains(heading))) {
          broken.add(page + " -> " + link.group());
        }
      }
    }

    assertThat(broken).isEmpty();
  }

  /** Returns the anchors that GitHub gives to the headings of a page. */
  private static Set<String> anchors(Path page) throws IOException {
    Set<String> anchors = new HashSet<>();
    Matcher heading = HEADING.matcher(ANY_CODE.matcher(Files.readString(page)).replaceAll(""));
    while (heading.find()) {
      String text = heading.group(1).toLowerCase(Locale.ROOT);
      anchors.add(text.replaceAll("[^\\w\\- ]", "").replace(' ', '-'));
    }
    return anchors;
  }

  @Test
  void defaultsPage_listsAllSettings() throws IOException {
    Set<String> listed = new TreeSet<>();
    for (String line : Files.readAllLines(ROOT.resolve("docs/defaults.md"))) {
      if (line.startsWith("| `")) {
        SETTING.matcher(line.split("\\|")[1]).results().forEach(m -> listed.add(m.group(1)));
      }
    }
    Set<String> settings = new TreeSet<>();
    for (Class<?> builder :
        List.of(
            PublisherBuilder.class,
            PulsarPublisherBuilder.class,
            RabbitConsumerBuilder.class,
            PulsarConsumerBuilder.class,
            RabbitMessaging.Builder.class,
            PulsarMessaging.Builder.class)) {
      for (Method method : builder.getMethods()) {
        if (method.getReturnType() == builder) {
          settings.add(method.getName());
        }
      }
    }

    assertThat(listed).isEqualTo(settings);
  }

  @Test
  void metricsPage_listsAllMetrics() throws IOException {
    String page = Files.readString(ROOT.resolve("docs/metrics.md"));
    Set<String> listed = new TreeSet<>();
    List<String> kinds = List.of();
    for (String line : page.substring(page.indexOf("\n## Metrics\n")).split("\n")) {
      if (line.equals("## Health and backlog")) {
        break; // some of these need a broker, so MonitoringFilesTest checks them
      } else if (line.endsWith("| meaning |")) {
        String heading = line.split("\\|")[1].strip();
        kinds = heading.equals("both") ? List.of("publisher", "consumer") : List.of(heading);
      } else if (line.startsWith("| `")) {
        for (String kind : kinds) {
          METRIC
              .matcher(line.split("\\|")[1])
              .results()
              .forEach(name -> listed.add("floatvalve." + kind + "." + name.group(1)));
        }
      }
    }
    Set<String> metrics = new TreeSet<>();
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      messaging.publisher("orders").open();
      messaging.consumer("orders").start(delivery -> {});
      messaging.metrics().forEach(metric -> metrics.add(metric.name()));
    }

    metrics.remove("floatvalve.health.status");
    assertThat(listed).isEqualTo(metrics);
  }

  @Test
  void healthPage_listsAllEvents() throws IOException {
    String page = Files.readString(ROOT.resolve("docs/health.md"));

    assertThat(Event.Type.values()).allMatch(type -> page.contains("`" + type + "`"));
  }
}
