package io.floatvalve;

import com.tngtech.archunit.core.domain.JavaClass;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Finds the groups of source files in which each depends on all others, directly or not. */
final class ClassCycles {
  private final Map<String, Set<String>> uses = new HashMap<>();

  private ClassCycles(Collection<JavaClass> classes) {
    for (JavaClass each : classes) {
      Set<String> targets = uses.computeIfAbsent(fileOf(each), unused -> new TreeSet<>());
      each.getDirectDependenciesFromSelf().forEach(d -> targets.add(fileOf(d.getTargetClass())));
    }
    uses.values().forEach(targets -> targets.retainAll(uses.keySet()));
  }

  /** A class that is in no cycle is a group of its own. */
  static List<Set<String>> among(Collection<JavaClass> classes) {
    ClassCycles graph = new ClassCycles(classes);
    return graph.uses.keySet().stream().map(graph::cycleOf).distinct().toList();
  }

  private Set<String> cycleOf(String file) {
    return reachedFrom(file).stream()
        .filter(other -> reachedFrom(other).contains(file))
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private Set<String> reachedFrom(String file) {
    Set<String> reached = new TreeSet<>(Set.of(file));
    var open = new ArrayDeque<>(reached);
    while (!open.isEmpty()) {
      uses.get(open.remove()).stream().filter(reached::add).forEach(open::add);
    }
    return reached;
  }

  private static String fileOf(JavaClass c) {
    return c.getBaseComponentType().getName().replaceFirst("[$].*", "");
  }
}
