package io.floatvalve.jackson.internal.rules;

import io.floatvalve.internal.codec.RuleViolation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The names under which the fields of one class are read. Besides its exact name and its aliases, a
 * field has other spellings: with another case, other separators, or with or without the "is" of a
 * boolean. An alias may differ only in case. A field that is ignored has no other spellings.
 */
public final class Spellings {
  record Field(String name, int index) {}

  /** The fields that a name can mean. "paid" means "isPaid" only if its value is a boolean. */
  record Candidates(List<Field> fields, boolean needBoolean) {
    Candidates without(Predicate<Field> unwanted) {
      return new Candidates(fields.stream().filter(unwanted.negate()).toList(), needBoolean);
    }
  }

  /** The name that has first been seen at one position of an object, and its exact field. */
  private record Usual(String name, @Nullable Field field) {}

  private final Builder builder;
  private final Set<String> ignored;
  private final Map<String, Field> exact;
  private final boolean replacesExactNames;
  private final Map<String, Candidates> similar;

  /** Threads may overwrite each other's entries, which are immutable and equally right. */
  private final @Nullable Usual[] usual;

  private Spellings(Builder builder, Set<String> ignored) {
    this.builder = builder;
    this.ignored = ignored;
    exact = exactNames(builder, ignored);
    replacesExactNames =
        builder.exact.keySet().stream()
            .anyMatch(name -> builder.fields.nameOfGetterAmong(ignored, name).isPresent());
    similar = otherSpellings(builder, ignored);
    usual = new Usual[exact.size()];
  }

  /** A field without a setter gets the ignored name of its getter, so that Jackson skips it. */
  private static Map<String, Field> exactNames(Builder builder, Set<String> ignored) {
    Map<String, Field> known = new HashMap<>(builder.exact);
    ignored.forEach(name -> known.putIfAbsent(name, new Field(name, known.size())));
    for (String name : builder.exact.keySet()) {
      builder
          .fields
          .nameOfGetterAmong(ignored, name)
          .map(known::get)
          .ifPresent(getter -> known.put(name, getter));
    }
    return known;
  }

  private static Map<String, Candidates> otherSpellings(Builder builder, Set<String> ignored) {
    Map<String, Candidates> byStem = new HashMap<>(builder.booleansByStem);
    byStem.putAll(builder.byStem);
    byStem.replaceAll(
        (stem, all) -> all.without(field -> builder.fields.isAmong(ignored, field.name())));
    for (String name : builder.exact.keySet()) { // saves finding the stem of the common spellings
      String snake = name.replaceAll("\\B[A-Z]", "_$0").toLowerCase(Locale.ROOT);
      String pascal =
          name.isEmpty() ? name : Character.toUpperCase(name.charAt(0)) + name.substring(1);
      Stream.of(snake, pascal).forEach(each -> byStem.putIfAbsent(each, byStem.get(stem(each))));
    }
    return byStem;
  }

  /** Collects what Jackson knows about a class. */
  public static final class Builder {
    private final Map<String, Field> exact = new HashMap<>();
    private final Map<String, Candidates> byStem = new HashMap<>();
    private final Map<String, Candidates> booleansByStem = new HashMap<>();
    private final Map<String, Candidates> aliasesInLowerCase = new HashMap<>();
    private final Map<String, String> skippedByStem = new HashMap<>();
    private final Set<String> ignored = new HashSet<>();
    private final IgnoredFields fields;
    private boolean needsKnownName;
    private @Nullable String firstName;

    /** {@code hasData} is false for a class that can be read from any object. */
    public Builder(boolean hasData, IgnoredFields fields) {
      this.fields = fields;
      needsKnownName = hasData;
    }

    public void addField(String name, Class<?> type, Stream<String> aliases) {
      Field field = addExact(name);
      if (firstName == null) {
        firstName = name;
      }
      addSpelling(name, name);
      aliases.forEach(
          each -> {
            exact.putIfAbsent(each, field);
            aliasesInLowerCase.putIfAbsent(
                each.toLowerCase(Locale.ROOT), new Candidates(List.of(field), false));
          });
      if (type == boolean.class || type == Boolean.class) {
        boolean prefixed = hasIs(name);
        String other = prefixed ? name.substring(2) : "is" + name;
        booleansByStem.putIfAbsent(stem(other), new Candidates(List.of(field), prefixed));
      }
    }

    /** Adds the names of a class with {@code @JsonUnwrapped}, which may also accept any other. */
    public void addUnwrapped(Stream<String> names) {
      needsKnownName = false;
      names.forEach(name -> addSpelling(name, addExact(name).name()));
    }

    /** A name that the class ignores is no other spelling of a field. */
    public void addIgnored(String name) {
      ignored.add(name);
    }

    /** Adds the parameter of a constructor that is not called, whose value would be lost. */
    public void addSkipped(String parameter) {
      skippedByStem.put(stem(parameter), parameter);
    }

    /** Does nothing if the class has no field with the exact name. */
    public void addSpelling(String spelling, String exactName) {
      Field field = exact.get(exactName);
      if (field != null) {
        List<Field> fields =
            byStem
                .computeIfAbsent(stem(spelling), unused -> new Candidates(new ArrayList<>(), false))
                .fields();
        if (!fields.contains(field)) {
          fields.add(field);
        }
      }
    }

    private Field addExact(String name) {
      return exact.computeIfAbsent(name, unused -> new Field(name, exact.size()));
    }

    public Spellings build() {
      return new Spellings(this, ignored);
    }
  }

  /** Returns the spellings for the value of a field that has {@code @JsonIgnoreProperties}. */
  public Spellings ignoring(Set<String> names) {
    Set<String> all = new HashSet<>(ignored);
    all.addAll(names);
    return new Spellings(builder, all);
  }

  /** Returns whether a name that Jackson knows can need to be replaced. */
  boolean replacesExactNames() {
    return replacesExactNames;
  }

  /** Returns whether one name is another spelling of the other, such as "gift" of "isGift". */
  public static boolean areAlike(String one, String other) {
    return stem(withoutIs(one)).equals(stem(withoutIs(other)));
  }

  private static String withoutIs(String name) {
    return hasIs(name) ? name.substring(2) : name;
  }

  private static boolean hasIs(String name) {
    return name.matches("[iI]s[^a-z].*");
  }

  private static String stem(String name) {
    char[] letters = name.toCharArray();
    int length = 0;
    for (char each : letters) {
      if (each != '_' && each != '-' && each != ' ') {
        letters[length++] = Character.toLowerCase(each);
      }
    }
    return new String(letters, 0, length);
  }

  /** Returns a number above the index of each field. */
  int size() {
    return exact.size();
  }

  /** Returns the name of the first field that can be set, or null if there is none. */
  @Nullable String firstName() {
    return builder.firstName;
  }

  @Nullable Field exact(String name) {
    return exact.get(name);
  }

  /** Most objects have their names in the same order, and comparing one is faster than a map. */
  @Nullable Field exact(String name, int position) {
    if (position < usual.length) {
      Usual expected = usual[position];
      if (expected == null) {
        usual[position] = new Usual(name, exact(name));
      } else if (expected.name().equals(name)) {
        return expected.field();
      }
    }
    return exact(name);
  }

  @Nullable Candidates similarTo(String name) {
    Candidates known = similar.get(name);
    Candidates found = known != null ? known : similar.get(stem(name));
    return found != null || builder.aliasesInLowerCase.isEmpty()
        ? found
        : builder.aliasesInLowerCase.get(name.toLowerCase(Locale.ROOT));
  }

  /** Throws if only a constructor that is not called knows this name. */
  void requireNotSkipped(String unknownName) {
    Map<String, String> skipped = builder.skippedByStem;
    String parameter = skipped.isEmpty() ? null : skipped.get(stem(unknownName));
    if (parameter != null) {
      throw new RuleViolation(
          ("the JSON has '%s', which only a constructor takes. Add @JsonCreator to the constructor"
                  + " that you want, or ignore the name with @JsonIgnoreProperties")
              .formatted(parameter));
    }
  }

  /** Returns whether an object with only other names would leave this class without its data. */
  boolean needsKnownName() {
    return builder.needsKnownName;
  }
}
