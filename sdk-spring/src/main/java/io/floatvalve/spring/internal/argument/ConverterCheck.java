package io.floatvalve.spring.internal.argument;

import io.floatvalve.Codec;
import io.floatvalve.MessagingException;
import io.floatvalve.spring.internal.connection.MessagingBeans;
import io.floatvalve.spring.internal.json.FieldNames.Difference;
import io.floatvalve.spring.internal.json.MapperCodec;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.amqp.support.converter.SimpleMessageConverter;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;

/**
 * Compares listeners and publishers with the application's {@code MessageConverter} beans, which
 * Floatvalve does not use. A difference is an error if it shows for the class of the payload, and
 * if the converter is the one that Spring Boot gives to spring-rabbit. Otherwise, it is logged.
 */
public record ConverterCheck(ConfigurableListableBeanFactory beans) {
  private static final String CHOOSE_MAPPER =
      "Add the bean `JsonCodecs.using(mapper)` with the converter's mapper. To keep the other names, give it the application's mapper instead";

  /** Throws if a publisher writes other names than the application's templates do. */
  public void requireSameNames(MapperCodec<?> codec) {
    for (JsonConverter converter : jsonConverters()) {
      for (Difference first : converter.otherNames(codec).stream().limit(1).toList()) {
        String problem =
            "A publisher of %s would write other JSON than RabbitTemplate: %s. %s."
                .formatted(codec.type().getTypeName(), describe(converter, first), CHOOSE_MAPPER);
        if (isDefault(converter)) {
          throw new MessagingException(problem, null);
        }
        LoggerFactory.getLogger(ConverterCheck.class).warn("{}", problem);
      }
    }
  }

  private static String describe(JsonConverter converter, Difference names) {
    return "the MessageConverter '%s' names fields differently, such as '%s' instead of '%s' in %s"
        .formatted(converter.name(), names.theirs(), names.ours(), names.owner().getSimpleName());
  }

  private Stream<String> names() {
    return Stream.of(beans.getBeanNamesForType(MessageConverter.class, false, false));
  }

  private Optional<MessageConverter> converter(String name) {
    try {
      return Optional.of(beans.getBean(name, MessageConverter.class));
    } catch (BeansException e) { // a lazy bean that nothing needs must not stop the application
      return Optional.empty();
    }
  }

  private List<JsonConverter> jsonConverters() {
    return names()
        .flatMap(name -> converter(name).flatMap(each -> JsonConverter.of(name, each)).stream())
        .toList();
  }

  private boolean isDefault(JsonConverter converter) {
    return names().count() == 1
        || (beans.containsBeanDefinition(converter.name())
            && beans.getMergedBeanDefinition(converter.name()).isPrimary());
  }

  /** Warns of the other formats, and returns whether the application has a JSON converter. */
  boolean compareFormats(ListenerMethod listener) {
    Class<?> type = listener.valueType().toClass();
    boolean raw = type == String.class || type == byte[].class;
    for (String name : names().toList()) {
      if (converter(name)
          .filter(
              each ->
                  JsonConverter.of(name, each).isPresent()
                      || (raw && each.getClass() == SimpleMessageConverter.class))
          .isEmpty()) {
        listener.warn(
            ("the MessageConverter '%s' is not used, and only text and JSON are read. For another"
                    + " format, define a Codec<%s> bean")
                .formatted(name, type.getSimpleName()));
      }
    }
    List<JsonConverter> json = jsonConverters();
    if (type == Object.class) {
      report(
          listener,
          !listener.takesDelivery()
              && !listener.takesBatch()
              && json.stream().anyMatch(this::isDefault),
          "an Object receives JSON as maps and lists, unlike in spring-rabbit. Give the parameter"
              + " the class of the payload, or take a Delivery<Object> for maps and lists");
    }
    if (type == String.class
        && listener.takesBatch()
        && !listener.asksForBatches()
        && !json.isEmpty()) {
      report(
          listener,
          json.stream().anyMatch(this::isDefault),
          "a List<String> is a batch, in which a JSON array is one element. For the elements of"
              + " an array, take Delivery<List<String>>. For a batch, add batchSize = \"100\"");
    }
    return !json.isEmpty();
  }

  void compareJson(ListenerMethod listener, Codec<?> codec) {
    for (JsonConverter converter : jsonConverters()) {
      if (codec instanceof MapperCodec<?> own) {
        converter.otherNames(own).stream()
            .filter(each -> !each.isRead())
            .findFirst()
            .ifPresent(
                first ->
                    report(
                        listener,
                        isDefault(converter) && !own.chosen(),
                        describe(converter, first) + ", so they would be null. " + CHOOSE_MAPPER));
      }
      compareTypes(listener, converter);
    }
  }

  private void compareTypes(ListenerMethod listener, JsonConverter converter) {
    Class<?> type = listener.valueType().toClass();
    if (Modifier.isFinal(type.getModifiers()) || !converter.mayChooseClasses()) {
      return;
    }
    List<String> missed = new ArrayList<>();
    if (type != Object.class && !hasTypeInfo(type)) {
      converter
          .mappedSubclasses(type)
          .forEach(
              (id, subclass) -> {
                if (!type.isSealed() || !id.matches("(.*[.$])?\\Q" + subclass.getSimpleName())) {
                  missed.add("'" + id + "' to " + subclass.getSimpleName());
                }
              });
    }
    report(
        listener,
        isDefault(converter) && !missed.isEmpty(),
        ("the type mapping of the MessageConverter '%s' is not used. %s, add a bean Codec<%s>"
                + " that reads the header __TypeId__, or publish the class names of a sealed type")
            .formatted(
                converter.name(),
                missed.isEmpty() ? "If it chooses subclasses" : "To map " + missed.get(0),
                type.getSimpleName()));
  }

  /** A type ID needs no mapping if it is the name of a class, so only a message can show it. */
  Decoding requiringChosenClass(Class<?> type, Decoding json) {
    if (Modifier.isFinal(type.getModifiers())
        || type.getName().startsWith("java.") // any map or list holds the whole JSON
        || new MessagingBeans(beans).isPrimaryOnPulsar()) {
      return json;
    }
    return jsonConverters().stream()
        .filter(each -> isDefault(each) && each.mayChooseClasses())
        .<Decoding>map(each -> new ChosenClassDecoding(each, type, json))
        .findFirst()
        .orElse(json);
  }

  private static boolean hasTypeInfo(Class<?> type) {
    return MergedAnnotations.from(type, SearchStrategy.TYPE_HIERARCHY)
        .isPresent("com.fasterxml.jackson.annotation.JsonTypeInfo");
  }

  private void report(ListenerMethod listener, boolean shown, String problem) {
    if (shown && !new MessagingBeans(beans).isPrimaryOnPulsar()) {
      throw new IllegalArgumentException(problem);
    }
    listener.warn(problem);
  }
}
