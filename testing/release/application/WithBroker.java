import io.floatvalve.testkit.RabbitNode;
import java.util.ArrayList;
import java.util.List;

/**
 * Starts a RabbitMQ broker, and runs a command with the address of the broker as its last argument.
 */
final class WithBroker {
  public static void main(String[] command) throws Exception {
    int exitCode;
    try (RabbitNode node = RabbitNode.findOrStart()) {
      List<String> commandWithAddress = new ArrayList<>(List.of(command));
      commandWithAddress.add(node.uri());
      exitCode = new ProcessBuilder(commandWithAddress).inheritIO().start().waitFor();
    }
    System.exit(exitCode);
  }
}
