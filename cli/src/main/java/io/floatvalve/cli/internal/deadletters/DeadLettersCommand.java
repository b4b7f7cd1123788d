package io.floatvalve.cli.internal.deadletters;

import static io.floatvalve.cli.internal.deadletters.DeadLetterText.counted;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The subcommands of {@code floatvalve dead-letters}. */
@Command(name = "dead-letters", description = "Lists, replays or deletes dead letters.")
public final class DeadLettersCommand {
  @Spec private CommandSpec command = CommandSpec.create();

  @Command(name = "list", description = "Counts dead letters by reason. All of them stay.")
  void list(
      @Mixin DeadLetterOptions options,
      @Option(
              names = "--messages",
              description = "Also prints each message, with the start of its payload.")
          boolean messages,
      @Option(
              names = "--json",
              description =
                  "Prints each message as one line of JSON, with all headers and its whole payload.")
          boolean json)
      throws IOException {
    options.require(!(messages && json), "--messages and --json exclude each other");
    Function<DeadLetter, String> format =
        json
            ? letter -> JsonLine.forOutput(DeadLetterJson.write(letter))
            : messages ? DeadLetterText::line : null;
    show(options, ResultLine.FOUND, format, json ? err() : out());
  }

  @Command(name = "replay", description = "Sends dead letters back to the consumer that failed.")
  void replay(
      @Mixin DeadLetterOptions options,
      @Option(names = "--dry-run", description = "Only shows which dead letters are selected.")
          boolean dryRun,
      @Option(
              names = "--from",
              paramLabel = "FILE",
              description =
                  "Sends the messages of a file from 'list --json' or 'delete' instead. The stored dead letters stay.")
          @Nullable Path from,
      @Option(
              names = "--to",
              paramLabel = "NAME",
              description =
                  "Sends to this queue or topic instead. On Pulsar, all its subscriptions receive the messages.")
          @Nullable String to,
      @Option(
              names = "--management-uri",
              paramLabel = "URI",
              description =
                  "RabbitMQ: the management API, to stop at the length limit of a policy.")
          @Nullable String managementUri)
      throws IOException {
    options.require(to == null || !to.isBlank(), "--to must not be empty");
    if (from != null) {
      try (var file = DeadLetterFile.check(from, to == null && !options.hasDefaultOrigin())) {
        if (dryRun) {
          showFile(options, file);
        } else {
          replayFile(options, file, to, managementUri);
        }
      }
      return;
    }
    if (dryRun) {
      options.ignoreRate();
      show(options, ResultLine.REPLAYED_NONE, null, out());
      return;
    }
    run(
        options,
        managementUri,
        ResultLine.REPLAYED,
        out(),
        (letters, run) -> sendingTo(to, letters).replay());
  }

  private static DeadLetters sendingTo(@Nullable String to, DeadLetters letters) {
    return to == null ? letters : letters.replayTo(to);
  }

  @SuppressWarnings("StreamToIterable") // a replay iterates once
  private void replayFile(
      DeadLetterOptions options,
      DeadLetterFile file,
      @Nullable String to,
      @Nullable String managementUri)
      throws IOException {
    run(
        options,
        managementUri,
        ResultLine.REPLAYED,
        out(),
        (letters, run) -> {
          try (Stream<DeadLetter> saved = file.letters()) {
            sendingTo(to, letters).replay(saved::iterator);
          } catch (MessagingException | DeadLetterRun.Stopped e) {
            if (file.number() > 0) {
              run.note(
                  "Stopped at %s, at message %d. Continue with this message."
                      .formatted(file.position(), file.number()));
            }
            throw e;
          }
          run.note("The dead letters in " + options.name() + " stay. 'delete' removes them.");
        });
  }

  private void showFile(DeadLetterOptions options, DeadLetterFile file) throws IOException {
    options.check();
    DeadLetterSummary summary = new DeadLetterSummary();
    try (Stream<DeadLetter> saved = file.letters()) {
      options.select(saved).forEach(summary::add);
    }
    summary.print(out());
    if (options.withoutTime() > 0) {
      out().println(leftOut(options));
    }
    out().println(ResultLine.REPLAYED_NONE.completed(summary.count()));
  }

  @Command(name = "delete", description = "Saves dead letters to a file, and deletes them.")
  void delete(
      @Mixin DeadLetterOptions options,
      @Option(names = "--yes", description = "Deletes. Without it, only shows the selection.")
          boolean yes,
      @Option(
              names = "--save",
              paramLabel = "FILE",
              description =
                  "A new file for the deleted messages. Default: dead-letters-TIME.jsonl.")
          @Nullable Path save)
      throws IOException {
    if (!yes) {
      options.ignoreRate();
      show(options, ResultLine.DELETED_NONE, null, out());
      options.require(false, "Add --yes to delete the selected dead letters");
    }
    Path path = Objects.requireNonNullElseGet(save, DeadLetterBackup::defaultPath);
    run(
        options,
        null,
        ResultLine.DELETED,
        out(),
        (letters, run) -> {
          try (DeadLetterBackup backup = DeadLetterBackup.create(path)) {
            letters.delete(
                letter -> {
                  if (backup.isEmpty()) {
                    run.note("Saving to " + path + ".");
                  }
                  backup.save(letter);
                },
                backup::commit);
          }
        });
  }

  private void show(
      DeadLetterOptions options,
      ResultLine result,
      @Nullable Function<DeadLetter, String> format,
      PrintWriter summaryOut)
      throws IOException {
    run(
        options,
        null,
        result,
        summaryOut,
        (letters, run) -> {
          DeadLetterSummary summary = new DeadLetterSummary();
          letters.forEach(
              letter -> {
                summary.add(letter);
                if (format != null) {
                  run.print(out(), format.apply(letter));
                  requireOutput();
                }
                run.listed();
              });
          run.finish();
          summary.print(summaryOut);
        });
  }

  /** An export that a full disk has cut must not look complete. */
  private void requireOutput() {
    if (out().checkError()) {
      throw new IllegalStateException(
          "Cannot write the output, so the list is incomplete. No dead letter was removed");
    }
  }

  /** What a subcommand does with the selected dead letters. */
  private interface Action {
    void apply(DeadLetters letters, DeadLetterRun run) throws IOException;
  }

  private void run(
      DeadLetterOptions options,
      @Nullable String managementUri,
      ResultLine result,
      PrintWriter resultOut,
      Action action)
      throws IOException {
    try (Messaging messaging = options.open(managementUri);
        DeadLetterRun run = new DeadLetterRun(result.verb(), err())) {
      boolean stopped = false;
      try {
        action.apply(options.select(run.follow(messaging.deadLetters(options.name()))), run);
      } catch (DeadLetterRun.Stopped e) {
        stopped = true;
      } finally {
        run.finish();
      }
      if (options.withoutTime() > 0) {
        run.note(leftOut(options));
      }
      run.print(resultOut, stopped ? result.stopped(run.done()) : result.completed(run.done()));
    }
  }

  private static String leftOut(DeadLetterOptions options) {
    return "Left out " + counted(options.withoutTime()) + " without a time of failure.";
  }

  private PrintWriter out() {
    return command.commandLine().getOut();
  }

  private PrintWriter err() {
    return command.commandLine().getErr();
  }
}
