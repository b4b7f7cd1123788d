package io.floatvalve.published;

import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ModifiersTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePath;
import com.sun.source.util.Trees;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import javax.lang.model.element.Modifier;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;

/**
 * A type, method or field of a source file that applications can use.
 *
 * @param owner the name of the enclosing type, or empty
 * @param name such as {@code Message/Builder/priority[int]}
 */
record PublicDeclaration(String owner, String name, String javadoc) {
  static List<PublicDeclaration> allOf(String source) throws IOException {
    JavaFileObject file =
        new SimpleJavaFileObject(URI.create("string:///Source.java"), JavaFileObject.Kind.SOURCE) {
          @Override
          public CharSequence getCharContent(boolean ignoreEncodingErrors) {
            return source;
          }
        };
    var task =
        (JavacTask)
            ToolProvider.getSystemJavaCompiler()
                .getTask(null, null, null, List.of("-proc:none"), null, List.of(file));
    CompilationUnitTree unit = task.parse().iterator().next();
    return unit.getTypeDecls().stream()
        .flatMap(type -> withMembers("", TreePath.getPath(unit, type), Trees.instance(task)))
        .toList();
  }

  private static Stream<PublicDeclaration> withMembers(String owner, TreePath path, Trees trees) {
    String simpleName = nameIfPublic(path.getLeaf(), path.getParentPath().getLeaf());
    if (simpleName.isEmpty()) {
      return Stream.empty();
    }
    String name = owner.isEmpty() ? simpleName : owner + "/" + simpleName;
    String javadoc = Objects.toString(trees.getDocComment(path), "");
    List<? extends Tree> members =
        path.getLeaf() instanceof ClassTree type ? type.getMembers() : List.of();
    return Stream.concat(
        Stream.of(new PublicDeclaration(owner, name, javadoc)),
        members.stream().flatMap(each -> withMembers(name, new TreePath(path, each), trees)));
  }

  private static String nameIfPublic(Tree tree, Tree parent) {
    if (tree instanceof ClassTree type && isPublic(type.getModifiers(), parent)) {
      return type.getSimpleName().toString();
    }
    if (tree instanceof MethodTree method && isPublic(method.getModifiers(), parent)) {
      return method.getName().toString()
          + method.getParameters().stream().map(VariableTree::getType).toList();
    }
    return tree instanceof VariableTree field && isPublic(field.getModifiers(), parent)
        ? field.getName().toString()
        : "";
  }

  private static boolean isPublic(ModifiersTree modifiers, Tree parent) {
    Set<Modifier> flags = modifiers.getFlags();
    return switch (parent.getKind()) {
      case INTERFACE, ANNOTATION_TYPE -> !flags.contains(Modifier.PRIVATE);
      default -> flags.contains(Modifier.PUBLIC) || flags.contains(Modifier.PROTECTED);
    };
  }
}
