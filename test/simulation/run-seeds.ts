/** Runs seeds in several processes, in any order, and tells of each as it ends. */
import { fork, type ChildProcess } from "node:child_process";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import type { SeedOutcome, SeedRequest } from "./seed-outcome.ts";

export interface RunSeedsOptions<Outcome = SeedOutcome> {
  /** Asked for the next one until it gives none. */
  next(): number | undefined;
  readonly workerCount: number;
  /** How many seeds will run, if that is known. Long runs get better compiled code. */
  readonly seedCount?: number;
  readonly isReadable?: boolean;
  /** Of another tree: that of a mutant. @default this tree's */
  readonly root?: string;
  /** A seed that has not ended after this long counts as hung. @default 600,000 */
  readonly hangMs?: number;
  /** Return true to stop early. */
  ended(outcome: Outcome): boolean;
}

/** A process that was to end for a reason of its own: it died, or it hangs. */
export class SeedProcessError extends Error {}

/** A run makes much garbage, and every core has a worker, so helper threads would only be in the way. */
const workerFlags = [
  ...["--enable-source-maps", "--single-threaded-gc"],
  ...["--min-semi-space-size=64", "--max-semi-space-size=64"],
];
/** V8's inlining slows down a worker's first seeds, and has paid for that after this many. */
const inliningSeedsMin = 25;
/** A failing seed may never come to rest, and then takes minutes on a busy machine without hanging. */
const hangMsDefault = 600_000;
/** Time is counted in ticks, so that none passes for it while this program is itself stopped. */
const tickMs = 1_000;

/** Resolves when all are done. @throws SeedProcessError that names the seed */
export function runSeeds(options: RunSeedsOptions): Promise<void> {
  return runInWorkers("test/simulation/seed-worker.ts", [], options);
}

/** Like `runSeeds`, for any program that answers each `SeedRequest` with an outcome. */
export async function runInWorkers<Outcome>(
  program: string,
  words: readonly string[],
  options: RunSeedsOptions<Outcome>,
): Promise<void> {
  const run = { isStopped: false };
  const [script = ""] = await bundle([program], options.root ?? repositoryRoot);
  const workers = Array.from({ length: options.workerCount }, () =>
    runWorker(script, words, options, run),
  );
  const ends = await Promise.allSettled(workers);
  for (const end of ends) if (end.status === "rejected") throw end.reason;
}

function runWorker<Outcome>(
  script: string,
  words: readonly string[],
  options: RunSeedsOptions<Outcome>,
  run: { isStopped: boolean },
): Promise<void> {
  const { hangMs = hangMsDefault, seedCount = 0, workerCount } = options;
  const isLong = seedCount / workerCount >= inliningSeedsMin;
  const execArgv = isLong ? workerFlags : [...workerFlags, "--no-turbo-inlining"];
  const worker = fork(script, words, { execArgv });
  return new Promise((resolve, reject) => {
    let seed: number | undefined;
    let hang: NodeJS.Timeout | undefined;
    let problem: string | undefined;
    const end = (why?: string): void => {
      clearInterval(hang);
      problem ??= why;
      run.isStopped ||= why !== undefined;
      stop(worker);
    };
    const goOn = (): void => {
      clearInterval(hang);
      seed = run.isStopped ? undefined : options.next();
      if (seed === undefined) {
        end();
        return;
      }
      const request: SeedRequest = { seed, isReadable: options.isReadable ?? false };
      worker.send(request);
      let ticks = 0;
      hang = setInterval(() => {
        if (++ticks * tickMs >= hangMs) end(`has not ended in ${hangMs} ms`);
      }, tickMs);
    };
    worker.on("message", (outcome) => {
      run.isStopped ||= options.ended(outcome as Outcome);
      goOn();
    });
    worker.once("error", (error) => {
      end(error.message);
    });
    worker.once("exit", (code, signal) => {
      clearInterval(hang);
      if (seed === undefined && problem === undefined) resolve();
      else {
        run.isStopped = true;
        const why = problem ?? `its process ended with ${signal ?? `code ${String(code)}`}`;
        reject(new SeedProcessError(`seed ${seed ?? "?"}: ${why}`));
      }
    });
    goOn();
  });
}

/** It has nothing to lose. */
function stop(worker: ChildProcess): void {
  worker.kill("SIGKILL");
}
