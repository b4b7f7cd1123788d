package io.floatvalve.cli;

import java.io.PrintWriter;
import java.nio.charset.Charset;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.Map;
import java.util.Objects;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ExitCode;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ScopeType;

/** The command {@code floatvalve}. Prints the exception of a subcommand as one line. */
@Command(
    name = "floatvalve",
    description = "Tools for RabbitMQ and Apache Pulsar.",
    mixinStandardHelpOptions = true,
    versionProvider = Main.Version.class,
    scope = ScopeType.INHERIT,
    subcommands = {
      ReportCommand.class,
      LatencyCommand.class,
      DeadLettersCommand.class,
      CommandLine.HelpCommand.class,
    })
public final class Main {
  private final Map<String, String> environment;

  private Main(Map<String, String> environment) {
    this.environment = environment;
  }

  /** Runs a subcommand, and exits with its code. */
  public static void main(String[] args) {
    // The logs of the clients contain text of the broker and of messages without escapes.
    System.getProperties().putIfAbsent("org.slf4j.simpleLogger.defaultLogLevel", "off");
    System.exit(run(System.getenv(), args));
  }

  /** Runs a subcommand. Returns 0 for success, 1 for a failure, and 2 for wrong arguments. */
  public static int run(Map<String, String> environment, String... args) {
    return run(
        environment,
        new PrintWriter(System.out, true, Charset.defaultCharset()),
        new PrintWriter(System.err, true, Charset.defaultCharset()),
        args);
  }

  static int run(
      Map<String, String> environment, PrintWriter out, PrintWriter err, String... args) {
    int code =
        new CommandLine(new Main(environment))
            .setOut(out)
            .setErr(err)
            .setExpandAtFiles(false)
            .setCaseInsensitiveEnumValuesAllowed(true)
            .setParameterExceptionHandler(
                (e, unused) -> {
                  err.println(errorLine(e, environment));
                  err.printf(
                      "See '%s --help'.%n", e.getCommandLine().getCommandSpec().qualifiedName());
                  return ExitCode.USAGE;
                })
            .setExecutionExceptionHandler(
                (e, command, parsed) -> {
                  err.println(errorLine(e, environment));
                  return ExitCode.SOFTWARE;
                })
            .execute(args);
    out.flush();
    err.flush();
    return code;
  }

  static Map<String, String> environment(CommandSpec subcommand) {
    // A nested mixin receives the spec of the outer mixin, which has no parent.
    return ((Main) subcommand.commandLine().getCommandSpec().root().userObject()).environment;
  }

  private static String errorLine(Exception e, Map<String, String> environment) {
    String text = Objects.requireNonNullElse(e.getMessage(), e.toString());
    if (e instanceof NoSuchFileException) {
      text += ": no such file";
    } else if (e instanceof AccessDeniedException) {
      text += ": permission denied";
    }
    return "floatvalve: " + Terminal.safe(BrokerOptions.withoutSecrets(text, environment));
  }

  static final class Version implements CommandLine.IVersionProvider {
    @Override
    public String[] getVersion() {
      String version = Main.class.getPackage().getImplementationVersion();
      return new String[] {"floatvalve " + Objects.requireNonNullElse(version, "(from sources)")};
    }
  }
}
