/**
 * Parses the command line with commander, and loads only the requested verb. Settings can also come
 * from the environment; a flag overrides its variable.
 */
import { Command, CommanderError, Help, Option } from "commander";
import { rememberToken } from "./credentials.ts";
import { exitCodes } from "./exit-codes.ts";
import { ownPackage } from "./own-package.ts";
import { shortHelp } from "./short-help.ts";
import { Terminal } from "./terminal.ts";
import type { Invocation, Verb, VerbOption } from "./verb.ts";
import { verbs } from "./verbs.ts";

/**
 * Runs a command, and sets the exit code of the process.
 * @param words the arguments after `latticework`
 */
export async function runCommandLine(words: readonly string[]): Promise<void> {
  // A reader such as `head` may leave before everything is written, which is no failure.
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code !== "EPIPE") throw error;
    process.exit();
  });
  const program = programOf(verbs);
  const isHelp = words[0] === "help";
  if (!isHelp) program.helpInformation = () => shortHelp(verbs);
  try {
    await program.parseAsync(isHelp || words.length === 0 ? [...words.slice(1), "--help"] : words, {
      from: "user",
    });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.code === "commander.excessArguments")
      process.stderr.write('Put quotes around a value with spaces, such as "10m ago".\n');
    process.exitCode = error.exitCode === 0 ? exitCodes.ok : exitCodes.usage;
  }
}

/** The usage string of each subcommand, as listed by `latticework help`. */
const usages = new WeakMap<Command, string>();

function programOf(all: readonly Verb[]): Command {
  const program = new Command("latticework")
    .description("Run stateful functions on one machine or many.")
    .version(ownPackage().version, "-V, --version", "print the version")
    .helpOption("-h, --help", "print help; works with every command")
    .helpCommand(false)
    .showSuggestionAfterError()
    .exitOverride()
    .configureHelp({
      // The options of each verb are in its own help.
      subcommandTerm: (command) => usages.get(command) ?? command.name(),
      // List two-word verbs in full, rather than only their shared first word.
      visibleCommands: (command) =>
        new Help()
          .visibleCommands(command)
          .flatMap((one) => (one.commands.length === 0 ? one : one.commands)),
    })
    .addHelpText("after", "\nTo create a project: latticework init hello");
  for (const verb of all) addVerb(program, verb);
  return program;
}

/**
 * Returns the parent of a subcommand (verb): the program itself, or a group such as `state` for
 * `state export`.
 */
function parentOf(program: Command, verb: Verb): Command {
  const [first = "", second] = nameOf(verb).split(" ");
  if (second === undefined) return program;
  const known = program.commands.find((command) => command.name() === first);
  if (known !== undefined) return known;
  return program.command(first).helpCommand(false);
}

function addVerb(program: Command, verb: Verb): void {
  const parent = parentOf(program, verb);
  const ownUsage = parent === program ? verb.usage : verb.usage.slice(parent.name().length + 1);
  const command = parent
    .command(ownUsage, { hidden: verb.isHidden === true })
    .summary(verb.summary)
    .description(`${verb.summary}.${verb.details === undefined ? "" : `\n\n${verb.details}`}`)
    .helpGroup(`${verb.group}:`)
    .showHelpAfterError(`See latticework ${nameOf(verb)} --help.`)
    .addHelpText("after", `\n${examplesOf(verb)}`);
  usages.set(command, verb.usage);
  for (const option of verb.options ?? []) command.addOption(optionOf(option));
  command.option("--json", "print only results, as JSON, one per line");
  command.action(async () => {
    const words = command.processedArgs.flat().filter((word) => word !== undefined) as string[];
    await perform(verb, { words, options: command.opts() });
  });
}

async function perform(verb: Verb, invocation: Invocation): Promise<void> {
  const terminal = new Terminal(invocation.options["json"] === true);
  try {
    const { run } = await verb.load();
    const code = (await run(invocation, terminal)) ?? exitCodes.ok;
    process.exitCode = code;
    // A command that finds a problem has worked, and its result describes the problem.
    if (code !== exitCodes.ok && code !== exitCodes.unhealthy)
      terminal.explainFailure(code === exitCodes.unreachable ? "unavailable" : "failed");
  } catch (error) {
    const { isUnknown, reportFailure } = await import("./failure.ts");
    const token = isUnknown(error) ? await terminal.askSecretly("Token: ") : "";
    if (token === "") {
      process.exitCode = reportFailure(error, terminal);
      return;
    }
    rememberToken(token);
    await perform(verb, invocation);
  }
}

function optionOf(given: VerbOption): Option {
  const { flags, says, isList, keepsCommas, isSetting, default: fallback } = given;
  const option = new Option(flags, says);
  if (fallback !== undefined) option.default(isList ? [fallback] : fallback, fallback);
  if (isList) {
    option.argParser((text, before: string[] | undefined) => [
      ...(before === undefined || before === option.defaultValue ? [] : before),
      ...(keepsCommas ? [text] : text.split(",")),
    ]);
  }
  // Switches get no variable: commander takes any value for "yes", even LATTICEWORK_INSECURE=0.
  if (!isSetting || !option.required) return option;
  return option.env(`LATTICEWORK_${option.name().replaceAll("-", "_").toUpperCase()}`);
}

export function nameOf({ usage }: Verb): string {
  return usage.split(" <")[0]!.split(" [")[0]!;
}

function examplesOf({ examples }: Verb): string {
  const width = Math.max(...examples.map(([command]) => command.length));
  const lines = examples.map(
    ([command, does]) => `  latticework ${command.padEnd(width)}  ${does}`,
  );
  return ["Examples:", ...lines].join("\n");
}
