package io.floatvalve.simulation.delays;

import static org.objectweb.asm.Opcodes.ACC_STATIC;
import static org.objectweb.asm.Opcodes.ACC_SYNCHRONIZED;
import static org.objectweb.asm.Opcodes.ALOAD;
import static org.objectweb.asm.Opcodes.ASM9;
import static org.objectweb.asm.Opcodes.DUP;
import static org.objectweb.asm.Opcodes.INVOKESTATIC;
import static org.objectweb.asm.Opcodes.MONITORENTER;

import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Type;

/**
 * Makes a method call {@link Delays} where it meets other threads: before it enters a monitor, and
 * before and after it uses a lock, queue, future or other class of {@code java.util.concurrent}.
 */
final class DelayPoints extends MethodVisitor {
  private static final String DELAYS = Type.getInternalName(Delays.class);

  private final boolean isSynchronized;

  private DelayPoints(MethodVisitor next, int access) {
    super(ASM9, next);
    isSynchronized = (access & (ACC_SYNCHRONIZED | ACC_STATIC)) == ACC_SYNCHRONIZED;
  }

  static byte[] addTo(byte[] code) {
    ClassReader reader = new ClassReader(code);
    ClassWriter writer = new ClassWriter(reader, ClassWriter.COMPUTE_MAXS);
    reader.accept(
        new ClassVisitor(ASM9, writer) {
          @Override
          public MethodVisitor visitMethod(
              int access,
              String name,
              String type,
              @Nullable String signature,
              String @Nullable [] thrown) {
            MethodVisitor next = super.visitMethod(access, name, type, signature, thrown);
            return new DelayPoints(next, access);
          }
        },
        0);
    return writer.toByteArray();
  }

  @Override
  public void visitCode() {
    super.visitCode();
    if (isSynchronized) {
      super.visitVarInsn(ALOAD, 0);
      reportLock();
    }
  }

  @Override
  public void visitInsn(int opcode) {
    delayIf(opcode == MONITORENTER);
    reportLockIf(opcode == MONITORENTER);
    super.visitInsn(opcode);
  }

  @Override
  public void visitMethodInsn(
      int opcode, String owner, String name, String type, boolean isInterface) {
    boolean shared = owner.startsWith("java/util/concurrent/") && !owner.endsWith("/TimeUnit");
    delayIf(shared);
    reportLockIf(shared && name.startsWith("lock"));
    super.visitMethodInsn(opcode, owner, name, type, isInterface);
    delayIf(shared);
  }

  private void delayIf(boolean condition) {
    if (condition) {
      super.visitMethodInsn(INVOKESTATIC, DELAYS, "maybeDelay", "()V", false);
    }
  }

  private void reportLockIf(boolean condition) {
    if (condition) {
      super.visitInsn(DUP);
      reportLock();
    }
  }

  /** Takes the lock from the top of the stack. */
  private void reportLock() {
    super.visitMethodInsn(INVOKESTATIC, DELAYS, "takes", "(Ljava/lang/Object;)V", false);
  }
}
