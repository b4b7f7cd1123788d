package io.floatvalve.json;

import static io.floatvalve.json.Outcome.End.CHANGED;
import static io.floatvalve.json.Outcome.End.NOT_READ;
import static io.floatvalve.json.Outcome.End.NOT_WRITTEN;

import io.floatvalve.json.Difference.Promise;
import java.util.List;
import java.util.function.Predicate;

/** A difference from a peer that is intended, with the words in which the manual names it. */
record Rule(String page, String words, Predicate<Difference> explains) {
  static final List<Rule> ALL =
      List.of(
          new Rule(
              "json.md",
              "a field can get its value only through that one, Jackson 3 calls it",
              each ->
                  each.hasAny(Form.FIELDS_WITH_A_PREFIX)
                      && each.promise() == Promise.INITIAL_VALUES),
          new Rule(
              "spring-boot.md",
              "A field that only a constructor can set is not read",
              each -> each.hasAny(Form.FIELDS_WITH_A_PREFIX) && each.way() == Ours.BOOT_3),
          new Rule(
              "json.md",
              "Each version of Jackson ignores the other's annotations",
              each ->
                  each.way() == Ours.BOOT_3
                      ? each.says("is from Jackson 3") && each.hasAny(Kind.TREE_OF_JACKSON_3)
                      : each.says("is from Jackson 2")
                          && each.hasAny(
                              Kind.TREE_OF_JACKSON_2,
                              Kind.SERIALIZER_OF_JACKSON_2,
                              Form.BUILDER_OF_JACKSON_2)),
          new Rule(
              "json.md",
              "A number has no unit", // the plain Jackson 3 writes euros where cents are expected
              each ->
                  each.way() == Ours.BOOT_3
                      && each.promise() == Promise.READS_THE_PEER
                      && each.peer().equals("Jackson 3")
                      && each.hasAny(Kind.SERIALIZER_OF_JACKSON_2)),
          new Rule(
              "kotlin.md",
              "It writes the names that Java sees",
              each ->
                  each.way() == Ours.JSON_CODEC
                      && each.promise() == Promise.READ_BY_THE_PEER
                      && each.peer().equals("Jackson 3")
                      && each.hasAny(Form.KOTLIN_DATA, Form.KOTLIN_MUTABLE)
                      && each.hasAny(
                          Kind.BOOLEAN_WITH_IS, Kind.BOXED_WITH_IS, Kind.ACRONYM_WITH_IS)),
          new Rule(
              "json.md",
              "Publishing does not check that the class can be read",
              each ->
                  each.promise() == Promise.ROUND_TRIP
                      && each.ends(NOT_READ)
                      && each.isOf("Bind", "Bot", "CurrentIntent", "S3Entity", "S3ObjectEntity")),
          new Rule(
              "json.md",
              "The codec cannot check what a class does in its own setters",
              each ->
                  each.promise() == Promise.ROUND_TRIP
                      && (each.says("streamViewType")
                          || (each.ends(CHANGED)
                              && each.isOf(
                                  "ContainerConfig",
                                  "ExposedPorts",
                                  "Info",
                                  "VolumeBinds",
                                  "Volumes",
                                  "VolumesRW")))),
          new Rule(
              "json.md",
              "a class that would be written as `{}`",
              each ->
                  each.way() == Ours.BOOT_3
                      && each.ends(NOT_WRITTEN)
                      && each.isOf("DockerObjectAccessor", "ExposedPorts", "Volumes")));

  @Override
  public String toString() {
    return page + ": " + words;
  }
}
