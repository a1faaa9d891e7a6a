/**
 * Runs seeds on a mutant until a named invariant fails. An exception, a hang or an assertion does
 * not count: a mistake in production would not be so kind as to announce itself. Neither does a
 * seed on which the unchanged source fails alike.
 */
import type { InvariantName } from "../judges/invariants.ts";
import { runSeeds, SeedProcessError } from "../run-seeds.ts";
import type { SeedOutcome } from "../seed-outcome.ts";

export interface Catch {
  readonly seed: number;
  readonly invariant: InvariantName;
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
  /** Told now and then. */
  progress(seedCount: number): void;
}

/** The invariants that the unchanged source breaks, by seed. One seed often catches many mutants. */
const brokenAnyway = new Map<number, readonly InvariantName[]>();

/** `undefined` when the mutant survived. */
export async function hunt(options: Hunt): Promise<Catch | undefined> {
  const { seeds } = options;
  const waiting = [...seeds];
  while (waiting.length > 0) {
    const failed = await runUntilFailure(options, waiting);
    // The earliest of those that ended together, so that a second hunt finds the same.
    failed.sort((a, b) => seeds.indexOf(a.seed) - seeds.indexOf(b.seed));
    for (const { seed, violations } of failed) {
      const broken = await brokenWithoutMutant(seed);
      const first = violations.find(({ invariant }) => !broken.includes(invariant));
      if (first !== undefined) return { ...first, seed, seedCount: seeds.indexOf(seed) + 1 };
    }
  }
  return undefined;
}

/** Takes seeds out of `waiting`, and returns the outcomes in which an invariant failed. */
async function runUntilFailure(options: Hunt, waiting: number[]): Promise<SeedOutcome[]> {
  const failed: SeedOutcome[] = [];
  try {
    await runSeeds({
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

async function brokenWithoutMutant(seed: number): Promise<readonly InvariantName[]> {
  if (!brokenAnyway.has(seed)) {
    await runSeeds({
      workerCount: 1,
      next: () => seed,
      ended: ({ violations }) => {
        const names = violations.map(({ invariant }) => invariant);
        brokenAnyway.set(seed, names);
        return true;
      },
    });
  }
  return brokenAnyway.get(seed)!;
}
