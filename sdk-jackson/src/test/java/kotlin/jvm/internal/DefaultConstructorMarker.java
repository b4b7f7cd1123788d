package kotlin.jvm.internal;

/** Stands in for Kotlin's class of this name, so that the tests need no Kotlin. */
public final class DefaultConstructorMarker {
  private DefaultConstructorMarker() {}
}
