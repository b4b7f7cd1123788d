package io.floatvalve.jackson.internal.rules;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tells for each name of a payload which other names its object has.
 *
 * <p>Jackson buffers and reorders tokens, as for a type ID, so their position is unknown when a
 * class is read. But it keeps the instance of each string. So the payload is copied once with the
 * strings from {@link #names}, whose identity leads to their object. Objects with equal names share
 * these strings.
 */
public final class Outline {
  record Name(String text, boolean hasBoolean) {}

  record Place(List<Name> object, boolean hasBoolean) {}

  private record OpenObject(List<Name> names, List<Integer> positions) {}

  private final Deque<OpenObject> open = new ArrayDeque<>();
  private final List<String> inOrder = new ArrayList<>();
  private final Map<List<Name>, List<String>> stringsByObject = new HashMap<>();
  private final IdentityHashMap<String, Place> places = new IdentityHashMap<>();

  public void startObject() {
    open.push(new OpenObject(new ArrayList<>(), new ArrayList<>()));
  }

  public void addName(String name, boolean hasBoolean) {
    open.element().names().add(new Name(name, hasBoolean));
    open.element().positions().add(inOrder.size());
    inOrder.add(name);
  }

  public void endObject() {
    OpenObject object = open.pop();
    List<String> strings = stringsByObject.computeIfAbsent(object.names(), this::newStrings);
    for (int i = 0; i < strings.size(); i++) {
      inOrder.set(object.positions().get(i), strings.get(i));
    }
  }

  private List<String> newStrings(List<Name> object) {
    List<String> strings = new ArrayList<>(object.size());
    for (Name each : object) {
      String unique = new String(each.text());
      places.put(unique, new Place(object, each.hasBoolean()));
      strings.add(unique);
    }
    return strings;
  }

  /** Returns all names, in the order of the payload. */
  public Iterator<String> names() {
    return inOrder.iterator();
  }

  /** Returns null for a string that a deserializer of the application has made. */
  @Nullable Place placeOf(String name) {
    return places.get(name);
  }
}
