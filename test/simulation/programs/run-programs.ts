/** Runs the generated programs of several seeds, in processes of their own. */
import { runInWorkers, type RunSeedsOptions } from "../run-seeds.ts";
import type { Violation } from "./judge.ts";

export interface ProgramOutcome {
  readonly seed: number;
  readonly violations: readonly Violation[];
  /** The program, what happened, and its effects. It is there if it was asked for. */
  readonly story?: string;
}

interface Options {
  readonly from: number;
  readonly seedCount: number;
  readonly workerCount: number;
  /** The folder of a built checkout to test. @default the sources of this one */
  readonly build?: string | undefined;
  /** Asks for the story of each program, or of a smaller one that breaks the same promise. */
  readonly story?: "whole" | "shrunk" | undefined;
  ended(outcome: ProgramOutcome): void;
}

const worker = "test/simulation/programs/worker.ts";
/** Shrinking runs a program hundreds of times. */
const hangMs = 900_000;

/** Like `runSeeds`, for the generated programs. */
export function runProgramSeeds(options: RunSeedsOptions<ProgramOutcome>): Promise<void> {
  return runInWorkers(worker, [], options);
}

/** @throws SeedProcessError that names the seed */
export function runPrograms(options: Options): Promise<void> {
  const { from, seedCount, workerCount, build, story } = options;
  let next = from;
  return runInWorkers<ProgramOutcome>(worker, [build ?? "", story ?? ""], {
    workerCount: Math.min(workerCount, seedCount),
    seedCount,
    isReadable: story !== undefined,
    ...(story === "shrunk" && { hangMs }),
    next: () => (next < from + seedCount ? next++ : undefined),
    ended: (outcome) => {
      options.ended(outcome);
      return false;
    },
  });
}
