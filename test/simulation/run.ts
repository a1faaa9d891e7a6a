/**
 * `npm run simulate` runs whole clusters on virtual time, one per seed, on all cores; with `--seed N`
 * it runs one and tells what happened. With `--programs`, the seeds also generate the handlers.
 */
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { promises } from "./programs/judge.ts";
import { runPrograms, type ProgramOutcome } from "./programs/run-programs.ts";
import { invariants } from "./judges/invariants.ts";
import { Progress } from "../../scripts/cluster/progress.ts";
import { runSeeds } from "./run-seeds.ts";
import { scenarioOf, type Scenario } from "./scenario.ts";
import type { SeedOutcome } from "./seed-outcome.ts";
import { Totals } from "./totals.ts";

const seedsDefault = 300;
const exits = { holds: 0, fails: 1, usage: 2 } as const;

const usage = `Usage: npm run simulate -- [options]

Runs whole clusters on a virtual clock and a simulated network, hurts them as the seed says, and
judges what is left by named invariants. At the end it prints what was exercised.

  --seeds N       so many seeds (default ${seedsDefault})
  --from S        beginning with this one (default 1)
  --with PART     only seeds whose scenario has this part, such as watchedCallCount
  --workers W     processes at once (default: one per core)
  --seed N        this seed alone: what happened in it, and why it failed
  --transcript    with --seed: every message
  --programs      run generated handlers, and judge their effects; --seed shrinks a
                  program that fails, unless you add --transcript
  --build DIR     with --programs: test the built checkout in this folder
  --help          this text

Examples:
  npm run simulate -- --seeds 2000
  npm run simulate -- --seeds 500 --from 3000
  npm run simulate -- --seed 42 --transcript > transcript.txt
  npm run simulate -- --programs --seeds 2000

Exit codes: 0 no violation, 1 an invariant failed or something was hardly exercised, 2 usage
`;
/** Lines of the transcript that are shown for a failure without --transcript. */
const failureLines = 40;

process.exitCode = await main();

async function main(): Promise<number> {
  let options: Options | "help";
  try {
    options = readOptions();
  } catch (error) {
    console.error(`✖ ${error instanceof Error ? error.message : String(error)}\n\n${usage}`);
    return exits.usage;
  }
  if (options === "help") {
    process.stdout.write(usage);
    return exits.holds;
  }
  if (options.programs) return runGenerated(options);
  return options.seed === undefined ? runMany(options) : runOne(options.seed, options.transcript);
}

interface Options {
  readonly seed: number | undefined;
  readonly seeds: number;
  readonly from: number;
  readonly part: keyof Scenario | undefined;
  readonly workers: number;
  readonly transcript: boolean;
  readonly programs: boolean;
  readonly build: string | undefined;
}

/** @throws Error that says what is wrong with the arguments */
function readOptions(): Options | "help" {
  const { values } = parseArgs({
    options: {
      seed: { type: "string" },
      seeds: { type: "string", default: String(seedsDefault) },
      from: { type: "string", default: "1" },
      with: { type: "string" },
      workers: { type: "string", default: String(availableParallelism()) },
      transcript: { type: "boolean", default: false },
      programs: { type: "boolean", default: false },
      build: { type: "string" },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) return "help";
  if (values.programs && values.with !== undefined)
    throw new Error("--with does not apply to --programs");
  if (!values.programs && values.build !== undefined) throw new Error("--build needs --programs");
  return {
    seed: values.seed === undefined ? undefined : count("--seed", values.seed),
    seeds: count("--seeds", values.seeds),
    from: count("--from", values.from),
    part: values.with === undefined ? undefined : partOf(values.with),
    workers: count("--workers", values.workers),
    transcript: values.transcript,
    programs: values.programs,
    build: values.build === undefined ? undefined : builtFolder(values.build),
  };
}

function builtFolder(folder: string): string {
  if (existsSync(path.join(folder, "dist/entry/testing.js"))) return path.resolve(folder);
  throw new Error(`--build takes a checkout in which npm run build has run, not ${folder}`);
}

function partOf(name: string): keyof Scenario {
  const parts = Object.keys(scenarioOf(1));
  if (parts.includes(name)) return name as keyof Scenario;
  throw new Error(`--with takes one of ${parts.join(", ")}, not ${name}`);
}

function* seedsOf({ seeds, from, part }: Options): Generator<number, undefined> {
  for (let [seed, left] = [from, seeds]; left > 0; seed++) {
    if (part !== undefined && !scenarioOf(seed)[part]) continue;
    left -= 1;
    yield seed;
  }
}

function count(option: string, text: string): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= 1) return value;
  throw new Error(`${option} takes a whole number from 1, not ${text}`);
}

async function runMany(options: Options): Promise<number> {
  const { seeds, from, part, workers } = options;
  const totals = new Totals();
  const progress = new Progress("seeds", seeds);
  const startedAt = performance.now();
  const chosen = seedsOf(options);
  const which = part ? `${seeds} seeds with ${part}` : `seeds ${from} to ${from + seeds - 1}`;
  console.log(`simulating ${which} in ${workers} processes`);
  await runSeeds({
    workerCount: Math.min(workers, seeds),
    seedCount: seeds,
    next: () => chosen.next().value,
    ended: (outcome) => {
      totals.add(outcome);
      // At once, because a long run may be ended before it tells.
      if (totals.failed.at(-1) === outcome) console.log(`\n${failureLine(outcome)}`);
      progress.update(totals.seedCount, `${totals.failed.length} failed`);
      return false;
    },
  });
  progress.end();
  for (const outcome of totals.failed.sort((a, b) => a.seed - b.seed)) printFailure(outcome);
  for (const line of totals.lines()) console.log(line);
  const rare = totals.notExercised();
  if (rare.length > 0) console.error(`not exercised: ${rare.join(", ")}`);
  const seconds = (performance.now() - startedAt) / 1000;
  console.log(`${(seeds / seconds).toFixed(1)} seeds per second`);
  const failed = totals.failed.map(({ seed }) => seed);
  console.log(failed.length === 0 ? "no violation" : `failed seeds: ${failed.join(" ")}`);
  return failed.length === 0 && rare.length === 0 ? exits.holds : exits.fails;
}

async function runOne(seed: number, transcript: boolean): Promise<number> {
  let result: SeedOutcome | undefined;
  let isAsked = false;
  await runSeeds({
    workerCount: 1,
    isReadable: true,
    next: () => {
      if (isAsked) return undefined;
      isAsked = true;
      return seed;
    },
    ended: (outcome) => {
      result = outcome;
      return true;
    },
  });
  if (result === undefined) return exits.fails;
  const { report, violations, problem } = result;
  const isBad = violations.length > 0 || problem !== undefined;
  const lines = transcript ? result.transcript : isBad ? result.events.slice(-failureLines) : [];
  for (const line of lines) console.log(line);
  console.log(JSON.stringify(report, undefined, 2));
  console.log(`seed ${seed} transcript ${report.hash}`);
  if (isBad) printFailure(result);
  else console.log("no violation");
  return isBad ? exits.fails : exits.holds;
}

async function runGenerated(options: Options): Promise<number> {
  const { seed, build, transcript } = options;
  const [from, seedCount] = seed === undefined ? [options.from, options.seeds] : [seed, 1];
  const progress = new Progress("seeds", seedCount);
  const failed: ProgramOutcome[] = [];
  const startedAt = performance.now();
  let endedCount = 0;
  await runPrograms({
    from,
    seedCount,
    build,
    workerCount: options.workers,
    story: seed === undefined ? undefined : transcript ? "whole" : "shrunk",
    ended: (outcome) => {
      const { violations, story } = outcome;
      const shown = new Map(
        violations.toReversed().map(({ promise, detail }) => [promise, detail]),
      );
      if (story !== undefined) console.log(story);
      if (violations.length > 0) {
        failed.push(outcome);
        const lines = [...shown].map(
          ([promise, detail]) => `  ${promise}: ${promises[promise]}\n      ${detail}`,
        );
        console.log(`\nseed ${outcome.seed} failed:\n${lines.join("\n")}`);
      }
      if (seed === undefined) progress.update(++endedCount, `${failed.length} failed`);
    },
  });
  progress.end();
  const seconds = (performance.now() - startedAt) / 1000;
  if (seed === undefined) console.log(`${(seedCount / seconds).toFixed(1)} seeds per second`);
  const seeds = failed.map((outcome) => outcome.seed).sort((a, b) => a - b);
  console.log(
    seeds.length === 0
      ? "no violation"
      : `${seeds.length} of ${seedCount} seeds failed: ${seeds.join(" ")}`,
  );
  return seeds.length === 0 ? exits.holds : exits.fails;
}

function failureLine({ seed, violations, problem }: SeedOutcome): string {
  const names = [...new Set(violations.map(({ invariant }) => invariant))];
  const what = problem === undefined ? names.join(" ") : "an exception";
  return `  seed ${seed} failed: ${what}`;
}

function printFailure({ seed, violations, problem }: SeedOutcome): void {
  console.error(
    `\nseed ${seed} failed; replay with: npm run simulate -- --seed ${seed} --transcript`,
  );
  const shown = new Map(
    violations.toReversed().map((violation) => [violation.invariant, violation]),
  );
  for (const { invariant, detail } of shown.values()) {
    console.error(`  ${invariant}: ${invariants[invariant]}\n      ${detail}`);
  }
  const hidden = violations.length - shown.size;
  if (hidden > 0) console.error(`  and ${hidden} more`);
  if (problem !== undefined) console.error(`  not an invariant: ${problem}`);
}
