package io.floatvalve.json;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Writes and compiles message classes. */
final class GeneratedClasses {
  private static final List<String> IMPORTS =
      List.of(
          "com.fasterxml.jackson.annotation.*",
          "com.fasterxml.jackson.databind.annotation.*",
          "com.fasterxml.jackson.datatype.jsr310.deser.*",
          "com.fasterxml.jackson.datatype.jsr310.ser.*",
          "io.floatvalve.json.*",
          "java.math.*",
          "java.time.*",
          "java.util.*",
          "lombok.*",
          "org.bson.types.ObjectId");

  private final Path folder;
  private final Map<String, Set<Enum<?>>> partsByName = new LinkedHashMap<>();

  GeneratedClasses(Path folder) {
    this.folder = folder;
  }

  /** Adds one class for each form with each kind of field. */
  GeneratedClasses addEachPair() throws IOException {
    for (Form form : Form.values()) {
      for (Kind kind : Kind.values()) {
        add(form, List.of(Field.CURRENCY, Field.of(kind)), List.of(kind));
      }
    }
    return this;
  }

  /** Jackson treats a constructor with one parameter differently, depending on its name. */
  GeneratedClasses addSingleFields() throws IOException {
    for (Form form : Form.values()) {
      for (Kind kind :
          List.of(Kind.TEXT, Kind.LIST, Kind.BOOLEAN_WITH_IS, Kind.SECOND_CAPITAL, Kind.CAPITALS)) {
        add(form, List.of(Field.of(kind)), List.of(kind));
      }
    }
    return this;
  }

  /** Adds a class with more fields than a {@code long} has bits. */
  GeneratedClasses addWide() throws IOException {
    List<Field> fields =
        IntStream.range(0, 70)
            .mapToObj(i -> new Field("", "int", "", "countOf" + i, null))
            .toList();
    add(Form.RECORD, fields, List.of());
    return this;
  }

  /**
   * Adds classes with up to five ordinary fields. Half of those in Java also have a field with the
   * class before them, so that one form is nested in another.
   */
  GeneratedClasses addDrawn(int count, long seed) throws IOException {
    Random random = new Random(seed);
    List<Kind> kinds = new ArrayList<>(Stream.of(Kind.values()).filter(Kind::isOrdinary).toList());
    List<Form> forms = List.of(Form.values());
    String inner = null;
    for (int i = 0; i < count; i++) {
      Form form = forms.get(random.nextInt(forms.size()));
      Collections.shuffle(kinds, random);
      List<Kind> drawn = kinds.subList(0, 1 + random.nextInt(5));
      List<Enum<?>> parts = new ArrayList<>(drawn);
      List<Field> fields = new ArrayList<>(drawn.stream().map(Field::of).toList());
      boolean nests = inner != null && !form.isKotlin() && random.nextBoolean();
      if (nests) {
        String type = List.of("%s", "List<%s>", "Map<String, %s>").get(random.nextInt(3));
        fields.add(new Field("", type.formatted(inner), "", "innerPart", null));
        parts.addAll(partsByName.get(inner));
      }
      String name = add(form, fields, parts);
      inner = form.isKotlin() || nests ? null : name;
    }
    return this;
  }

  private String add(Form form, List<Field> fields, List<? extends Enum<?>> others)
      throws IOException {
    String name = "C" + partsByName.size();
    Set<Enum<?>> parts = new LinkedHashSet<>(List.of(form));
    parts.addAll(others);
    partsByName.put(name, parts);
    StringBuilder source = new StringBuilder("package generated;\n");
    IMPORTS.forEach(each -> source.append("import ").append(each).append(";\n"));
    source.append(form.source(name, fields));
    Files.createDirectories(folder.resolve("generated"));
    Files.writeString(
        folder.resolve("generated/" + name + (form.isKotlin() ? ".kt" : ".java")), source);
    return name;
  }

  List<Sample> compile() throws IOException, ClassNotFoundException {
    ClassLoader loader = Compilers.compile(folder);
    List<Sample> samples = new ArrayList<>();
    for (var each : partsByName.entrySet()) {
      samples.add(new Sample(loader.loadClass("generated." + each.getKey()), each.getValue()));
    }
    return samples;
  }
}
