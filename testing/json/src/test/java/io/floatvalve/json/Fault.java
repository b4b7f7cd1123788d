package io.floatvalve.json;

import static io.floatvalve.json.Outcome.End.NOT_READ;

import io.floatvalve.json.Difference.Promise;
import java.util.List;
import java.util.function.Predicate;

/** A difference from a peer that has yet to be repaired. */
record Fault(String what, Predicate<Difference> explains) {
  static final List<Fault> ALL =
      List.of(
          new Fault(
              "Jackson 3 prefers a constructor with parameters, which skips the initial values",
              each -> each.promise() == Promise.INITIAL_VALUES && each.way() != Ours.BOOT_3),
          new Fault(
              "a boolean such as isGift is refused or lost",
              each ->
                  each.hasAny(Kind.BOOLEAN_WITH_IS, Kind.ACRONYM_WITH_IS)
                      || each.says("isBase64Encoded")
                      || each.says("isAuthorized")),
          new Fault(
              "Jackson 3 cannot call a constructor that is not public, as with Lombok's @Builder",
              each ->
                  each.way() != Ours.BOOT_3
                      && each.ends(NOT_READ)
                      && each.hasAny(
                          Form.DATA_WITH_BUILDER,
                          Form.VALUE_WITH_BUILDER,
                          Form.VALUE_WITH_PRIVATE_CONSTRUCTOR)),
          new Fault(
              "a field such as eTag or URL is refused or lost",
              each ->
                  each.hasAny(Kind.SECOND_CAPITAL, Kind.NUMBER_WITH_SECOND_CAPITAL, Kind.CAPITALS)
                      || each.isOf("ResponseElementsEntity")),
          new Fault("a lazy entity cannot be published", each -> each.hasAny(Kind.LAZY_ENTITY)),
          new Fault(
              "the types and annotations of the other version of Jackson are ignored",
              each ->
                  each.hasAny(
                      Kind.TREE_OF_JACKSON_2,
                      Kind.TREE_OF_JACKSON_3,
                      Kind.SERIALIZER_OF_JACKSON_2,
                      Form.BUILDER_OF_JACKSON_2)),
          new Fault(
              "a region, long decimal or ObjectId changes",
              each -> each.hasAny(Kind.REGION, Kind.UNTYPED_DECIMAL, Kind.OBJECT_ID)),
          new Fault("an inner class reads only exact names", each -> each.isOf("LexEvent")));

  @Override
  public String toString() {
    return what;
  }
}
