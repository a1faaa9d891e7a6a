/**
 * What `npm run model` does with a model: it explores it by random runs, and breaks its rules one by one, each of
 * which must break a promise. It can also hunt with one broken rule, or search all there is within tiny bounds.
 */
import { parseArgs } from "node:util";
import { Progress } from "../../../scripts/cluster/progress.ts";
import type { Model, Report, Switches } from "./model.ts";

const runsDefault = 20_000;
const statesDefault = 100_000;
const exits = { holds: 0, fails: 1, usage: 2 } as const;

type Models = Readonly<Record<string, Model>>;

interface Options {
  readonly model: Model;
  readonly runs: number;
  readonly from: number;
  readonly profile: string | undefined;
  readonly broken: string | undefined;
  readonly variants: readonly string[];
  readonly search: string | undefined;
  readonly states: number;
}

/**
 * Runs the command with these words. The first model is the one that is meant when none is named.
 *
 * @returns the exit code
 */
export function runCommand(models: Models, words: readonly string[]): number {
  const named = words[0] ?? "";
  const isNamed = Object.hasOwn(models, named);
  const name = isNamed ? named : Object.keys(models)[0]!;
  const model = models[name]!;
  let options: Options | "help" | "list";
  try {
    options = readOptions(models, model, isNamed ? words.slice(1) : words);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    console.error(`✖ ${reason}\n\n${usageOf(models, name)}`);
    return exits.usage;
  }
  if (options === "help") process.stdout.write(usageOf(models, name));
  else if (options === "list") list(model);
  else if (options.search !== undefined) return searchAll(options.search, options);
  else if (options.broken !== undefined) return hunt(options.broken, options);
  else {
    const isKept = explore(options);
    return breakRules(model) && isKept ? exits.holds : exits.fails;
  }
  return exits.holds;
}

function usageOf(models: Models, name: string): string {
  const { subject, faults, profiles, searches, variants } = models[name]!;
  const names = Object.entries(models).map(
    ([other, model]) => `  ${other.padEnd(15)} the model of ${model.subject}`,
  );
  const word = name === Object.keys(models)[0] ? "" : `${name} `;
  const variantNames = Object.keys(variants);
  const vary = `\n  --vary NAME     do it in another way, which breaks nothing: ${variantNames.join(", ")}`;
  return `Usage: npm run model -- [MODEL] [options]

Runs the model of ${subject} at random, with ${faults}, and
judges each run by the promises of the protocol. Then it breaks the rules, one at a time, and sees that
each breaks a promise. A violation is told as its shortest trace.

${names.join("\n")}

  --runs N        so many random runs (default ${runsDefault})
  --from S        beginning with this seed (default 1)
  --profile NAME  only runs of this kind: ${Object.keys(profiles).join(", ")} (default: in turn)
  --break RULE    only runs with this rule broken, until one of them breaks a promise${variantNames.length > 0 ? vary : ""}
  --search NAME   all states within tiny bounds instead: ${Object.keys(searches).join(", ")}
  --states N      with --search: so many at most (default ${statesDefault})
  --list          name the rules that can be broken, and what is wrong then
  --help          this text

Examples:
  npm run model -- ${word}--runs 100000 --from 1000000
  npm run model -- ${word}--break ${Object.keys(models[name]!.mutants)[0]!} --profile ${Object.keys(profiles)[0]!}
  npm run model -- ${word}--search ${Object.keys(searches)[0]!}

Exit codes: 0 no violation and every broken rule caught, 1 otherwise, 2 usage
`;
}

/** @throws Error that says what is wrong with the arguments */
function readOptions(
  models: Models,
  model: Model,
  words: readonly string[],
): Options | "help" | "list" {
  const { values, positionals } = parseArgs({
    args: [...words],
    allowPositionals: true,
    options: {
      runs: { type: "string", default: String(runsDefault) },
      from: { type: "string", default: "1" },
      profile: { type: "string" },
      break: { type: "string" },
      vary: { type: "string", multiple: true, default: [] },
      search: { type: "string" },
      states: { type: "string", default: String(statesDefault) },
      list: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  const [unknown] = positionals;
  if (unknown !== undefined) {
    throw new Error(`the models are ${Object.keys(models).join(", ")}, not ${unknown}`);
  }
  if (values.help) return "help";
  if (values.list) return "list";
  return {
    model,
    runs: count("--runs", values.runs),
    from: count("--from", values.from),
    profile: oneOf("--profile", model.profiles, values.profile),
    broken: oneOf("--break", model.mutants, values.break),
    variants: values.vary.map((name) => oneOf("--vary", model.variants, name)!),
    search: oneOf("--search", model.searches, values.search),
    states: count("--states", values.states),
  };
}

function count(option: string, text: string): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= 1) return value;
  throw new Error(`${option} takes a whole number from 1, not ${text}`);
}

function oneOf(
  option: string,
  known: Readonly<Record<string, unknown>>,
  text: string | undefined,
): string | undefined {
  if (text === undefined || Object.hasOwn(known, text)) return text;
  throw new Error(`${option} takes one of ${Object.keys(known).join(", ")}, not ${text}`);
}

function list({ mutants, variants }: Model): void {
  for (const [name, what] of Object.entries(mutants)) console.log(`${name}: ${what}`);
  for (const [name, what] of Object.entries(variants)) console.log(`${name} (--vary): ${what}`);
}

function switchesOf({ broken, variants }: Options): Switches {
  const names = broken === undefined ? variants : [...variants, broken];
  return Object.fromEntries(names.map((name) => [name, true]));
}

/** Random runs by the rules as they stand. Returns whether every promise was kept. */
function explore(options: Options): boolean {
  const { runs, from } = options;
  console.log(`exploring ${runs} random runs from seed ${from}`);
  const { count: stepCount, story } = walkAll(options);
  if (story === null) console.log(`no violation in ${stepCount} steps`);
  return story === null;
}

/** Each rule is broken on a trace that is known to need it. Returns whether every one was caught. */
function breakRules({ mutants, promiseOf, prove }: Model): boolean {
  const names = Object.keys(mutants);
  const caught = names.filter((name) => {
    const isCaught = prove(name);
    console.log(`${isCaught ? "✔" : "✖"} ${promiseOf(name)} breaks when ${mutants[name]!}`);
    return isCaught;
  });
  console.log(`${caught.length} of ${names.length} broken rules caught`);
  return caught.length === names.length;
}

/** Random runs with a broken rule, which is to be found. */
function hunt(broken: string, options: Options): number {
  console.log(`hunting: ${options.model.mutants[broken]!}`);
  const { story } = walkAll(options);
  if (story === null) console.log(`not found in ${options.runs} runs`);
  return story === null ? exits.fails : exits.holds;
}

/** Until the first violation, which it tells. */
function walkAll(options: Options): Report {
  const { model, runs, from, profile } = options;
  const names = profile === undefined ? Object.keys(model.profiles) : [profile];
  const switches = switchesOf(options);
  const progress = new Progress("runs", runs);
  let stepCount = 0;
  for (let done = 0; done < runs; done++) {
    const seed = from + done;
    const report = model.profiles[names[seed % names.length]!]!(seed, switches);
    stepCount += report.count;
    if (report.story !== null) {
      progress.end();
      console.log(report.story());
      return { ...report, count: stepCount };
    }
    progress.update(done + 1);
  }
  progress.end();
  return { count: stepCount, promise: null, story: null };
}

function searchAll(name: string, options: Options): number {
  const { model, states, broken } = options;
  const report = model.searches[name]!(states, switchesOf(options));
  const extent = report.isComplete ? "all there are" : "not all";
  console.log(`searched ${report.count} states of ${name}, ${extent}`);
  console.log(report.story === null ? "no violation" : report.story());
  const isAsHoped = (report.story === null) === (broken === undefined);
  return isAsHoped ? exits.holds : exits.fails;
}
