package io.floatvalve.jackson.internal.rules;

import io.floatvalve.internal.base.CauseChain;
import io.floatvalve.internal.codec.RuleViolation;
import io.floatvalve.jackson.internal.rules.Spellings.Candidates;
import io.floatvalve.jackson.internal.rules.Spellings.Field;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Replaces the other {@link Spellings} in one JSON object by the names of its class.
 *
 * <p>Another spelling counts only if the object lacks the exact name, because some formats have
 * both "e" and "E". Looking ahead for it would halve the speed. So a name is replaced at once, and
 * the reading fails if the exact name follows. Only if an object with a replaced name fails, its
 * payload is read again with an {@link Outline}, which knows all names of each object.
 */
public final class ObjectNames {
  /** Is attached to an exception, which keeps its type for the deserializers above. */
  private static final class NeedsOutline extends RuntimeException {
    private static final long serialVersionUID = 1;

    NeedsOutline() {
      super(null, null, false, false);
    }
  }

  private final Spellings spellings;
  private final @Nullable Outline outline;

  /** One bit for each of the first 64 fields, which is set if its exact name has been seen. */
  private long exact;

  /** The names from which the other fields are read. Most objects never need this array. */
  private @Nullable String @Nullable [] sources;

  private int position;
  private boolean hasUnknownName;
  private boolean hasReplacedName;
  private boolean expectsBoolean;
  private boolean knowsAllNames;

  public ObjectNames(Spellings spellings, @Nullable Outline outline) {
    this.spellings = spellings;
    this.outline = outline;
  }

  /** Returns the name that Jackson should see. It may be asked for a name more than once. */
  public String resolve(String name) {
    Field field = spellings.exact(name, position++);
    if (field != null) {
      takeExact(field);
    } else {
      field = otherSpelling(name);
    }
    return field == null ? name : field.name(); // Jackson finds its own instance faster
  }

  /** Returns whether {@link #resolve} can also change a name that Jackson knows. */
  public boolean replacesExactNames() {
    return spellings.replacesExactNames();
  }

  private @Nullable Field otherSpelling(String name) {
    Candidates candidates = spellings.similarTo(name);
    if (candidates == null) {
      spellings.requireNotSkipped(name);
    }
    Field field = candidates == null ? null : choose(candidates, name);
    if (field == null) {
      hasUnknownName = true;
    } else {
      take(field, name);
    }
    return field;
  }

  private @Nullable Field choose(Candidates candidates, String name) {
    Outline.Place place = outline == null ? null : outline.placeOf(name);
    if (place != null) {
      takeExactNames(place);
      if (candidates.needBoolean() && !place.hasBoolean()) {
        return null;
      }
    }
    Field chosen = null;
    for (Field each : candidates.fields()) {
      if (!each.name().equals(sourceOf(each))) {
        hasReplacedName = true;
        if (chosen != null) {
          throw new RuleViolation(
              "a name in the JSON can mean '%s' or '%s'. Add @JsonAlias to the right field"
                  .formatted(chosen.name(), each.name()));
        }
        chosen = each;
      }
    }
    expectsBoolean = candidates.needBoolean() && chosen != null && sourceOf(chosen) == null;
    return chosen;
  }

  private void takeExactNames(Outline.Place place) {
    if (!knowsAllNames) {
      knowsAllNames = true;
      for (Outline.Name each : place.object()) {
        Field field = spellings.exact(each.text());
        if (field != null) {
          takeExact(field);
        }
      }
    }
  }

  private void takeExact(Field field) {
    if (sources == null && field.index() < Long.SIZE) {
      exact |= 1L << field.index();
    } else {
      take(field, field.name());
    }
  }

  /** For an alias, this is the field's name. */
  private @Nullable String sourceOf(Field field) {
    if (field.index() < Long.SIZE && (exact & 1L << field.index()) != 0) {
      return field.name();
    }
    return sources == null ? null : sources[field.index()];
  }

  private void take(Field field, String source) {
    String earlier = sourceOf(field);
    if (earlier != null && !earlier.equals(source)) {
      throw new RuleViolation(
          "the JSON has '%s' in two other spellings. Name the right one with @JsonAlias"
              .formatted(field.name()));
    }
    if (sources == null) {
      sources = new String[spellings.size()];
    }
    sources[field.index()] = source;
  }

  /** Returns whether the next token must be passed to {@link #checkValue}. */
  public boolean expectsBoolean() {
    return expectsBoolean;
  }

  public void checkValue(boolean isBoolean) {
    expectsBoolean = false;
    if (!isBoolean) {
      throw new RuleViolation("a name in the JSON resembles that of a boolean. Rename the field");
    }
  }

  /** Throws if the whole object has been read, and had names but none that its class knows. */
  public void requireKnownName() {
    if (hasUnknownName && exact == 0 && sources == null && spellings.needsKnownName()) {
      String example = spellings.firstName();
      throw new RuleViolation(
          "the JSON has no field that can be set in this class"
              + (example == null ? "" : ", such as '" + example + "'")
              + ". Check the names of its fields and its setters,"
              + " or declare a class for the envelope if the message has one");
    }
  }

  /** Marks the exception if the object may be readable with an outline. */
  public void failedWith(Exception thrown) {
    if (hasReplacedName && outline == null && !needsOutline(thrown)) {
      thrown.addSuppressed(new NeedsOutline());
    }
  }

  public static boolean needsOutline(Throwable thrown) {
    return CauseChain.of(thrown).stream()
        .flatMap(each -> Stream.of(each.getSuppressed()))
        .anyMatch(NeedsOutline.class::isInstance);
  }
}
