package io.floatvalve.testkit.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Finds the groups of source files in which each depends on all others, directly or not.
 *
 * <p>The kit depends on {@code sdk-engine}, so that module compiles this folder with its own tests.
 * Use nothing else of the kit here.
 */
public final class ClassCycles {
  private static final int MAX_CLASSES = 4;

  private final Map<String, Set<String>> uses = new HashMap<>();

  private ClassCycles(Collection<JavaClass> classes) {
    for (JavaClass each : classes) {
      Set<String> targets = uses.computeIfAbsent(fileOf(each), unused -> new TreeSet<>());
      each.getDirectDependenciesFromSelf().forEach(d -> targets.add(fileOf(d.getTargetClass())));
    }
    uses.values().forEach(targets -> targets.retainAll(uses.keySet()));
  }

  /** Fails if the package and those below it have no class, or a cycle of more than four. */
  public static void check(Collection<JavaClass> all, String packagePrefix) {
    List<JavaClass> classes =
        all.stream().filter(each -> each.getPackageName().startsWith(packagePrefix)).toList();

    assertThat(classes).as("the classes in %s", packagePrefix).isNotEmpty();
    assertThat(new ClassCycles(classes).cycles())
        .filteredOn(cycle -> cycle.size() > MAX_CLASSES)
        .as("cycles of more than %d classes in %s", MAX_CLASSES, packagePrefix)
        .isEmpty();
  }

  /** A class that is in no cycle is a group of its own. */
  private List<Set<String>> cycles() {
    return uses.keySet().stream().map(this::cycleOf).distinct().toList();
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
      uses.getOrDefault(open.remove(), Set.of()).stream().filter(reached::add).forEach(open::add);
    }
    return reached;
  }

  private static String fileOf(JavaClass c) {
    return c.getBaseComponentType().getName().replaceFirst("[$].*", "");
  }
}
