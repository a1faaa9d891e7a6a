/**
 * Runs seeds on a mutant until a named invariant fails. An exception, a hang or an assertion does
 * not count: a mistake in production would not be so kind as to announce itself. Neither does a
 * seed on which the unchanged source fails alike.
 */
import { runProgramSeeds } from "../programs/run-programs.ts";
import { runSeeds, SeedProcessError, type RunSeedsOptions } from "../run-seeds.ts";

export interface Catch {
  readonly seed: number;
  /** The name of an invariant, or of a promise of the generated programs. */
  readonly invariant: string;
  readonly detail: string;
  /** Seeds that were run until then. */
  readonly seedCount: number;
}

export interface Hunt {
  /** The seeds to try, in this order. */
  readonly seeds: readonly number[];
  readonly workerCount: number;
  /** Of the tree with the mistake. */
  readonly root: string;
  /** Whether the seeds are those of generated programs. */
  readonly usesPrograms: boolean;
  /** Told now and then. */
  progress(seedCount: number): void;
}

interface Outcome {
  readonly seed: number;
  readonly violations: readonly Pick<Catch, "invariant" | "detail">[];
}

/** The invariants that the unchanged source breaks, by seed. One seed often catches many mutants. */
const brokenAnyway = new Map<string, readonly string[]>();

/** `undefined` when the mutant survived. */
export async function hunt(options: Hunt): Promise<Catch | undefined> {
  const { seeds } = options;
  const waiting = [...seeds];
  while (waiting.length > 0) {
    const failed = await runUntilFailure(options, waiting);
    // The earliest of those that ended together, so that a second hunt finds the same.
    failed.sort((a, b) => seeds.indexOf(a.seed) - seeds.indexOf(b.seed));
    for (const { seed, violations } of failed) {
      const broken = await brokenWithoutMutant(options, seed);
      const first = violations.find(({ invariant }) => !broken.includes(invariant));
      if (first !== undefined) return { ...first, seed, seedCount: seeds.indexOf(seed) + 1 };
    }
  }
  return undefined;
}

/** Takes seeds out of `waiting`, and returns the outcomes in which an invariant failed. */
async function runUntilFailure(options: Hunt, waiting: number[]): Promise<Outcome[]> {
  const failed: Outcome[] = [];
  try {
    await run(options, {
      workerCount: options.workerCount,
      root: options.root,
      hangMs: 60_000,
      next: () => waiting.shift(),
      ended: (outcome) => {
        options.progress(options.seeds.indexOf(outcome.seed) + 1);
        if (outcome.violations.length > 0) failed.push(outcome);
        return outcome.violations.length > 0;
      },
    });
  } catch (error) {
    // A process that dies or hangs proves nothing: go on behind it.
    if (!(error instanceof SeedProcessError)) throw error;
  }
  return failed;
}

async function brokenWithoutMutant(options: Hunt, seed: number): Promise<readonly string[]> {
  const name = `${options.usesPrograms ? "program" : "seed"} ${seed}`;
  if (!brokenAnyway.has(name)) {
    await run(options, {
      workerCount: 1,
      next: () => seed,
      ended: ({ violations }) => {
        const names = violations.map(({ invariant }) => invariant);
        brokenAnyway.set(name, names);
        return true;
      },
    });
  }
  return brokenAnyway.get(name)!;
}

function run({ usesPrograms }: Hunt, options: RunSeedsOptions<Outcome>): Promise<void> {
  if (!usesPrograms) return runSeeds(options);
  return runProgramSeeds({
    ...options,
    ended: ({ seed, violations }) =>
      options.ended({
        seed,
        // The promise `runs` is broken by exceptions.
        violations: violations.flatMap(({ promise, detail }) =>
          promise === "runs" ? [] : { invariant: promise, detail },
        ),
      }),
  });
}
