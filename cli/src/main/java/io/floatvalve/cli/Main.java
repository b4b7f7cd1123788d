package io.floatvalve.cli;

import io.floatvalve.cli.internal.common.BrokerOptions;
import io.floatvalve.cli.internal.common.Terminal;
import io.floatvalve.cli.internal.deadletters.DeadLettersCommand;
import io.floatvalve.cli.internal.latency.LatencyCommand;
import io.floatvalve.cli.internal.report.ReportCommand;
import java.io.PrintWriter;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ExitCode;
import picocli.CommandLine.IFactory;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.UnmatchedArgumentException;

/** The command {@code floatvalve}. Prints the exception of a subcommand as one line. */
@Command(
    name = "floatvalve",
    description = "Tools for RabbitMQ and Apache Pulsar.",
    footerHeading = "%nExamples:%n",
    footer = {
      "  floatvalve dead-letters list amqp://localhost orders.dead",
      "  floatvalve latency amqp://localhost",
      "  floatvalve report latency/*.hlog --out report.html",
    },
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
  private static final Pattern CREDENTIAL_OPTION =
      Pattern.compile("(?is)(--?(?:pass(?:word|wd)?|token|secret|user(?:name)?))(=.*)?");
  private static final Pattern ANY_OPTION = Pattern.compile("--[\\w-]+|-\\p{Alpha}");

  private Main() {}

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
        new PrintWriter(System.out, true, Terminal.charset()),
        new PrintWriter(System.err, true, Terminal.charset()),
        args);
  }

  static int run(
      Map<String, String> environment, PrintWriter out, PrintWriter err, String... args) {
    if (hasLostCharacters(args)) {
      err.println(
          "floatvalve: An argument has characters that Java cannot read in this locale. Set LC_ALL=C.UTF-8, and try again.");
      err.flush();
      return ExitCode.USAGE;
    }
    int code =
        new CommandLine(new Main(), factory(environment))
            .setOut(out)
            .setErr(err)
            .setExpandAtFiles(false)
            .setCaseInsensitiveEnumValuesAllowed(true)
            .setParameterExceptionHandler(
                (e, unused) -> {
                  printUsageError(e, List.of(args), environment, err);
                  return ExitCode.USAGE;
                })
            .setExecutionExceptionHandler(
                (e, command, parsed) -> {
                  err.println(errorLine(describe(e), environment));
                  return ExitCode.SOFTWARE;
                })
            .execute(args);
    out.flush();
    err.flush();
    return code;
  }

  /** A filter with such an argument would silently select nothing. */
  private static boolean hasLostCharacters(String[] args) {
    return !"UTF-8".equals(System.getProperty("native.encoding"))
        && String.join(" ", args).contains("\uFFFD");
  }

  /** Creates the commands and their mixins, and passes the environment to those that connect. */
  private static IFactory factory(Map<String, String> environment) {
    return new IFactory() {
      @Override
      public <K> K create(Class<K> type) throws Exception {
        return type == BrokerOptions.class
            ? type.cast(new BrokerOptions(environment))
            : CommandLine.defaultFactory().create(type);
      }
    };
  }

  private static void printUsageError(
      ParameterException e, List<String> args, Map<String, String> environment, PrintWriter err) {
    CommandLine command = e.getCommandLine();
    String name = command.getCommandSpec().qualifiedName();
    err.println(errorLine(withoutValues(e, args), environment));
    if (name.equals(("floatvalve " + String.join(" ", args)).strip())) {
      command.usage(err);
    } else {
      err.printf("See '%s --help'.%n", name);
    }
  }

  /** Picocli repeats the arguments that it does not know. The value of one can be a secret. */
  private static String withoutValues(ParameterException e, List<String> args) {
    for (String arg : args) {
      Matcher option = CREDENTIAL_OPTION.matcher(arg);
      if (option.matches()) {
        return "Unknown option: '" + option.group(1) + "'. " + BrokerOptions.CREDENTIALS;
      }
    }
    List<String> unmatched =
        e instanceof UnmatchedArgumentException known ? known.getUnmatched() : List.of();
    for (String arg : unmatched) {
      Matcher option = ANY_OPTION.matcher(arg);
      if (option.lookingAt()) {
        return "Unknown option: '" + option.group() + "'";
      }
    }
    return describe(e);
  }

  private static String describe(Exception e) {
    String text = Objects.requireNonNullElse(e.getMessage(), e.toString());
    if (e instanceof NoSuchFileException) {
      text += ": no such file";
    } else if (e instanceof AccessDeniedException) {
      text += ": permission denied";
    }
    return text;
  }

  private static String errorLine(String text, Map<String, String> environment) {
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
