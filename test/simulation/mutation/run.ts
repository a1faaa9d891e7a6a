/**
 * `npm run mutants` plants each mistake of `test/simulation/mutants/` into a copy of the source and simulates
 * until a named invariant fails. Tests the tests: a simulator that does not see these would not see
 * others. Copies live in the folder for temporary files.
 */
import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { readMutant, type Mutant } from "./apply-mutant.ts";
import { hunt, type Catch } from "./hunt.ts";
import { lastCatches, recordCatch } from "./last-catches.ts";
import { MutantCompiler } from "./mutant-compiler.ts";
import { plantMutant } from "./mutant-tree.ts";
import { tableOf, type Row } from "./mutant-table.ts";
import { cheapestFirst, needsPrograms, seedsFor } from "./suited-seeds.ts";

const folder = path.join(import.meta.dirname, "../mutants");
/** Starting points of the hunts are so far apart. */
const stride = 1_000_000;
const startsDefault = 5;
const seedsDefault = 2_000;
const sampleSize = 3;
/** Without a terminal, a hunt prints a line after every so many seeds. */
const seedsPerLine = 50;
const exits = { allCaught: 0, survived: 1, usage: 2 } as const;

const usage = `Usage: npm run mutants -- [NAME …] [options]

Plants known mistakes, one at a time, into a copy of the source, and runs simulated clusters until
one of the named invariants fails that holds on the same seed without the mistake. Without a name
it takes all of test/simulation/mutants/. With --starts 1, the seed that last caught a mutant is tried first.

  --starts N      hunt from so many starting seeds, one million apart (default ${startsDefault})
  --seeds N       seeds of one hunt; a median above it is "survived" (default ${seedsDefault})
  --workers N     processes at once (default: one per core)
  --sample N      take the Nth group of ${sampleSize} mutants, wrapping around, for a short hunt that may
                  miss: survivors are listed, but are no failure
  --record        save the seeds that catch, in test/simulation/mutation/last-catches.json
  --no-compile    do not check first that each mutant compiles
  --list          name the mutants and what they do wrong
  --help          this text

Examples:
  npm run mutants                                          the whole table
  npm run mutants -- --starts 1                            catch each mutant once
  npm run mutants -- union-of-copies --starts 1 --seeds 500

Exit codes: 0 all caught, 1 one survived, does not apply or does not compile, 2 usage
`;

interface Options {
  readonly names: readonly string[];
  readonly starts: number;
  readonly seedsMax: number;
  readonly workerCount: number;
  readonly isSample: boolean;
  readonly isRecording: boolean;
  /** `undefined`: mutants are not compiled first. */
  readonly compiler: MutantCompiler | undefined;
}

process.exitCode = await main();

async function main(): Promise<number> {
  const known = readdirSync(folder)
    .filter((file) => file.endsWith(".patch"))
    .map((file) => path.basename(file, ".patch"))
    .sort();
  let options: Options | "help" | "list";
  try {
    options = readOptions(known);
  } catch (error) {
    console.error(`✖ ${error instanceof Error ? error.message : String(error)}\n\n${usage}`);
    return exits.usage;
  }
  if (options === "help") process.stdout.write(usage);
  else if (options === "list") for (const name of known) console.log(lineOf(read(name)));
  else return judgeAll(options);
  return exits.allCaught;
}

/** @throws Error that says what is wrong with the arguments */
function readOptions(known: readonly string[]): Options | "help" | "list" {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      starts: { type: "string", default: String(startsDefault) },
      seeds: { type: "string", default: String(seedsDefault) },
      workers: { type: "string", default: String(availableParallelism()) },
      sample: { type: "string" },
      record: { type: "boolean", default: false },
      "no-compile": { type: "boolean", default: false },
      list: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) return "help";
  if (values.list) return "list";
  const unknown = positionals.filter((name) => !known.includes(name));
  if (unknown.length > 0) {
    throw new Error(`no mutant is called ${unknown.join(", ")}; there are ${known.join(", ")}`);
  }
  const names = positionals.length === 0 ? known : positionals;
  return {
    names: values.sample === undefined ? names : sampleOf(names, count("--sample", values.sample)),
    isSample: values.sample !== undefined,
    isRecording: values.record,
    starts: count("--starts", values.starts),
    seedsMax: count("--seeds", values.seeds),
    workerCount: count("--workers", values.workers),
    compiler: values["no-compile"] ? undefined : new MutantCompiler(),
  };
}

function sampleOf(names: readonly string[], group: number): string[] {
  const first = ((group - 1) * sampleSize) % names.length;
  return [...names.slice(first), ...names.slice(0, first)].slice(0, sampleSize);
}

function count(option: string, text: string): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= 1) return value;
  throw new Error(`${option} takes a whole number from 1, not ${text}`);
}

async function judgeAll(options: Options): Promise<number> {
  const rows: Row[] = [];
  let exitCode: number = exits.allCaught;
  for (const name of options.names) {
    console.log(`▶ ${name} (${rows.length + 1} of ${options.names.length})`);
    const row = await judge(name, options);
    rows.push(row);
    const first = row.caught[0];
    if (options.isRecording && first !== undefined) recordCatch(name, first.seed);
    if (row.failure === undefined)
      console.log(`✔ ${lineOf(row.mutant)}\n    ${first?.detail ?? ""}`);
    else if (options.isSample && row.survives === true)
      console.log(`? ${row.failure}; hunt on with: npm run mutants -- ${name} --starts 1`);
    else {
      console.log(`✖ ${name}: ${row.failure}`);
      exitCode = exits.survived;
    }
  }
  console.log(`\n${tableOf(rows, options.starts)}`);
  const caughtCount = rows.filter(({ failure }) => failure === undefined).length;
  console.log(`${caughtCount} of ${rows.length} mutants caught`);
  return exitCode;
}

async function judge(name: string, options: Options): Promise<Row> {
  const mutant: Mutant = read(name);
  try {
    const complaint = options.compiler?.complaint(mutant) ?? "";
    if (complaint !== "") {
      return { mutant, caught: [], failure: `does not compile: ${complaint.trim()}` };
    }
    using tree = plantMutant(mutant);
    const caught = await huntAll(mutant, tree.root, options);
    // The median of the starts tells, so more than half of them have to find it.
    const survives = caught.length * 2 <= options.starts;
    const failure = survives ? `survived ${options.seedsMax} seeds` : undefined;
    return { mutant, caught, failure, survives };
  } catch (error) {
    return { mutant, caught: [], failure: error instanceof Error ? error.message : String(error) };
  }
}

/** One hunt from each start, until more of them have failed than may. */
async function huntAll(mutant: Mutant, root: string, options: Options): Promise<Catch[]> {
  const { starts, seedsMax, workerCount } = options;
  const caught: Catch[] = [];
  let missed = 0;
  for (let start = 0; start < starts && missed * 2 < starts; start++) {
    const from = 1 + start * stride;
    const progress = (seedCount: number): void => {
      const line = `    ${seedCount} of ${seedsMax} seeds from ${from}`;
      if (process.stdout.isTTY) process.stdout.write(`\r${line}\x1b[K`);
      else if (seedCount % seedsPerLine === 0) console.log(line);
    };
    const usesPrograms = needsPrograms(mutant.name);
    const huntOn = (seeds: readonly number[]) =>
      hunt({ seeds, workerCount, root, usesPrograms, progress });
    // Several starts measure how hard a mutant is to find, which any other order would distort.
    const found = await (starts === 1
      ? huntLikeliest(mutant, seedsMax, huntOn)
      : huntOn(seedsFor(mutant.name, from, seedsMax)));
    if (process.stdout.isTTY) process.stdout.write("\r\x1b[K");
    if (found === undefined) missed += 1;
    else caught.push(found);
  }
  return caught;
}

/** Tries the seed that last caught the mutant, and then the cheapest that suit it, which can take minutes to list. */
async function huntLikeliest(
  { name }: Mutant,
  count: number,
  huntOn: (seeds: readonly number[]) => Promise<Catch | undefined>,
): Promise<Catch | undefined> {
  const last = [lastCatches()[name] ?? []].flat();
  const again = await huntOn(last);
  if (again !== undefined) return again;
  const seeds = seedsFor(name, 1, Math.max(count, seedsDefault));
  const suited = needsPrograms(name) ? seeds : cheapestFirst(seeds);
  const found = await huntOn(
    suited.filter((seed) => !last.includes(seed)).slice(0, count - last.length),
  );
  return found && { ...found, seedCount: found.seedCount + last.length };
}

function read(name: string): Mutant {
  return readMutant(path.join(folder, `${name}.patch`));
}

function lineOf({ name, text }: Mutant): string {
  return `${name}: ${text}`;
}
