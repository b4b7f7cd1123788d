package io.floatvalve.json;

/** A field of a generated class. Its initial value is null if it has none. */
record Field(String annotations, String javaType, String kotlinType, String name, String initial) {
  static final Field CURRENCY = new Field("", "String", "String", "currency", "\"EUR\"");

  static Field of(Kind kind) {
    return new Field(kind.annotations, kind.javaType, kind.kotlinType, kind.field, null);
  }

  /** Replaces the placeholders of a template. Accessors get the names that an IDE gives them. */
  String format(String template) {
    boolean flag = javaType.equals("boolean");
    String stem = name;
    if (flag && name.matches("is[A-Z].*")) {
      stem = name.substring(2);
    } else if (!Character.isUpperCase(name.charAt(1))) {
      stem = Character.toUpperCase(name.charAt(0)) + name.substring(1);
    }
    return template
        .replace("@@", annotations)
        .replace("@kotlin", annotations.replace(".class", "::class"))
        .replace("$type", javaType)
        .replace("$kotlinType", kotlinType)
        .replace("$name", name)
        .replace("$getter", (flag ? "is" : "get") + stem)
        .replace("$setter", "set" + stem)
        .replace("$default", initial == null ? "" : "@Builder.Default")
        .replace("$initial", initial == null ? "" : "= " + initial);
  }
}
