package io.floatvalve.json;

import static java.util.stream.Collectors.joining;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A way in which people write a message class. The part of a template between «» is repeated for
 * each {@link Field}, and that between ‹› is repeated with commas.
 */
enum Form {
  RECORD("public record $class(‹@@ $type $name›) {}"),
  PUBLIC_FIELDS("public class $class { «@@ public $type $name $initial;» }"),
  SETTERS("public class $class { $fields $getters $setters }"),
  GETTERS_ONLY("public class $class { $fields $getters }"),
  CONSTRUCTOR("public class $class { «@@ private final $type $name;» $constructor $getters }"),
  TWO_CONSTRUCTORS("public class $class { $fields public $class() {} $constructor $getters }"),
  BUILDER_OF_JACKSON_2(
      """
      @JsonDeserialize(builder = $class.Maker.class) @Value
      @Builder(builderClassName = "Maker", setterPrefix = "with")
      public class $class { «@@ $default $type $name $initial;» }"""),
  CREATOR(
      """
      public class $class {
        «@@ private final $type $name;»
        @JsonCreator $class(‹@@ $type $name›) { «this.$name = $name;» }
        $getters
      }"""),
  /** Only the constructor can set these fields, because they are not named like their getters. */
  FIELDS_WITH_A_PREFIX(
      """
      public class $class {
        «private $type _$name $initial;»
        public $class() {}
        public $class(‹@@ $type $name›) { «_$name = $name;» }
        «@@ public $type $getter() { return _$name; }»
      }"""),
  ENTITY(
      """
      @jakarta.persistence.Entity @Getter @AllArgsConstructor
      @NoArgsConstructor(access = AccessLevel.PROTECTED) public class $class { $fields }"""),
  DATA("@Data public class $class { $fields }"),
  DATA_WITH_ALL_ARGS("@Data @AllArgsConstructor public class $class { $fields }"),
  DATA_WITH_BOTH_CONSTRUCTORS(
      "@Data @NoArgsConstructor @AllArgsConstructor public class $class { $fields }"),
  DATA_WITH_BUILDER("@Data @Builder public class $class { «@@ private $type $name;» }"),
  DATA_WITH_EVERYTHING(
      """
      @Data @Builder @NoArgsConstructor @AllArgsConstructor
      public class $class { «@@ $default private $type $name $initial;» }"""),
  VALUE("@Value public class $class { «@@ $type $name;» }"),
  VALUE_WITH_BUILDER("@Value @Builder public class $class { «@@ $type $name;» }"),
  VALUE_WITH_PRIVATE_CONSTRUCTOR(
      """
      @Value @Builder @AllArgsConstructor(access = AccessLevel.PRIVATE)
      public class $class { «@@ $type $name;» }"""),
  VALUE_WITH_FORCED_CONSTRUCTOR(
      """
      @Value @AllArgsConstructor @NoArgsConstructor(force = true, access = AccessLevel.PRIVATE)
      public class $class { «@@ $type $name;» }"""),
  KOTLIN_DATA("data class $class(‹@kotlin val $name: $kotlinType $initial›)"),
  KOTLIN_MUTABLE("class $class(‹@kotlin var $name: $kotlinType $initial›)");

  private static final Pattern REPEATED = Pattern.compile("«(.*?)»|‹(.*?)›");

  private final String template;

  Form(String template) {
    this.template =
        template
            .replace("$fields", "«@@ private $type $name $initial;»")
            .replace("$constructor", "public $class(‹$type $name›) { «this.$name = $name;» }")
            .replace("$getters", "«public $type $getter() { return $name; }»")
            .replace("$setters", "«public void $setter($type value) { $name = value; }»");
  }

  boolean isKotlin() {
    return name().startsWith("KOTLIN");
  }

  String source(String name, List<Field> fields) {
    return REPEATED
        .matcher(template.replace("$class", name))
        .replaceAll(
            part -> {
              boolean commas = part.group(1) == null;
              return Matcher.quoteReplacement(
                  fields.stream()
                      .map(each -> each.format(part.group(commas ? 2 : 1)))
                      .collect(joining(commas ? ", " : "\n")));
            });
  }
}
