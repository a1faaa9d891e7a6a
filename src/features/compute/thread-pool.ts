/**
 * Runs functions of modules in threads beside the event loop: one fewer than this process has
 * processors. Threads start on first use and end when idle. If a run is abandoned, its thread is
 * terminated and replaced.
 *
 * Runs queue here and not in the underlying pool, which starts no new thread for its queue when one
 * is terminated.
 */
import { availableParallelism } from "node:os";
import { existsSync } from "node:fs";
import { pathToFileURL } from "node:url";
import type { Piscina } from "piscina";
import { borrowerData, lendEsbuild } from "../../loader/shared-esbuild.ts";
import { LatticeError } from "../../model/error.ts";
import { computeQueueMax, type Compute, type ComputeRun } from "../../platform/compute.ts";
import type { Logger } from "../../platform/platform.ts";
import { requireFrom } from "../../platform/node/require-from.ts";
import { resultOf, type ModuleEnd } from "./module-end.ts";
import type { ModuleRun } from "./run-module.ts";
import { ownFolder, runsSources } from "../../platform/own-folder.ts";

const idleThreadMs = 10_000;
/** The retry delay suggested when the queue is full: about the duration of a short computation. */
const overloadRetryMs = 100;

export interface ThreadPoolOptions {
  readonly logger: Logger;
  /** The maximum number of threads. @default processors − 1, at least 1 */
  readonly threads?: number | undefined;
}

export class ThreadPool implements Compute {
  readonly #logger: Logger;
  readonly #threads: number;
  #pool: Promise<Pool> | undefined;
  #runningCount = 0;
  /** The callbacks that start the queued computations, oldest first. */
  readonly #waiting = new Set<() => void>();
  #isClosed = false;

  constructor({ logger, threads = Math.max(1, availableParallelism() - 1) }: ThreadPoolOptions) {
    this.#logger = logger;
    this.#threads = threads;
  }

  async run({ module, input, signal, onBegin }: ComputeRun): Promise<Uint8Array> {
    if (this.#isClosed) throw new LatticeError("unavailable", "ctx.compute: this node is stopping");
    await this.#room(signal);
    try {
      signal.throwIfAborted();
      this.#pool ??= this.#open(threadParts());
      const pool = await this.#pool;
      onBegin?.();
      return resultOf(await pool.run({ module, input: input.slice() }, { signal }));
    } catch (error) {
      signal.throwIfAborted();
      throw error;
    } finally {
      this.#leave();
    }
  }

  /** Terminates every thread. Callers must abort their own running and queued computations. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const pool = await this.#pool;
    await pool?.destroy();
  }

  /** Waits until a thread is free, and reserves it. */
  async #room(signal: AbortSignal): Promise<void> {
    if (this.#runningCount < this.#threads) {
      this.#runningCount += 1;
      return;
    }
    if (this.#waiting.size >= computeQueueMax) throw overloaded(this.#threads);
    await new Promise<void>((resolve, reject) => {
      const giveUp = (): void => {
        this.#waiting.delete(begin);
        reject(signal.reason as Error);
      };
      const begin = (): void => {
        signal.removeEventListener("abort", giveUp);
        resolve();
      };
      signal.addEventListener("abort", giveUp, { once: true });
      this.#waiting.add(begin);
    });
  }

  /** Releases a slot in the pool, handing it to the longest-waiting computation if there is one. */
  #leave(): void {
    const [next] = this.#waiting;
    if (next === undefined) {
      this.#runningCount -= 1;
      return;
    }
    this.#waiting.delete(next);
    next();
  }

  /** Creates the pool. Piscina is imported here, so nodes that never compute do not load it. */
  async #open({ filename, library }: ThreadParts): Promise<Pool> {
    const loaded = (await import(/* webpackIgnore: true */ /* @vite-ignore */ library)) as {
      default: typeof Piscina;
    };
    const pool: Pool = new loaded.default<ModuleRun, ModuleEnd>({
      filename,
      name: "runModule",
      // In this repository the sources run as TypeScript, and threads need their own loader for
      // that.
      ...(filename.endsWith(".ts") ? { execArgv: ["--import", "tsx"] } : {}),
      workerData: borrowerData,
      minThreads: 0,
      maxThreads: this.#threads,
      idleTimeout: idleThreadMs,
      // With atomics a thread blocks between runs, and asynchronous work left by a run would not
      // continue.
      atomics: "disabled",
    });
    pool.on("message", lendEsbuild);
    // An error in an idle thread; without a listener it would end the process.
    pool.on("error", (error: unknown) => {
      this.#logger.warn("a thread of ctx.compute failed", { error });
    });
    return pool;
  }
}

type Pool = Piscina<ModuleRun, ModuleEnd>;

interface ThreadParts {
  /** The URL of `run-module`, the file that worker threads load. */
  readonly filename: string;
  /** The URL of the installed Piscina. A bundled copy cannot find its own files. */
  readonly library: string;
}

/**
 * Finds what threads need in the installed package.
 * @throws LatticeError `failed_precondition` if there is only a bundle
 */
function threadParts(): ThreadParts {
  const name = `features/compute/run-module.${runsSources ? "ts" : "js"}`;
  const file = ownFolder === undefined ? undefined : new URL(name, ownFolder);
  try {
    if (file !== undefined && existsSync(file)) {
      const library = pathToFileURL(requireFrom(file.href).resolve("piscina")).href;
      return { filename: file.href, library };
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "MODULE_NOT_FOUND") throw error;
  }
  throw new LatticeError(
    "failed_precondition",
    "ctx.compute: its threads load files of latticework that are not in a bundle: leave the " +
      "package out of the bundle (esbuild: --external:latticework) and install it next to it",
  );
}

function overloaded(threads: number): LatticeError {
  const waiting = `${computeQueueMax} computations wait for ${threads} threads`;
  return new LatticeError(
    "overloaded",
    `ctx.compute: ${waiting} of this node; nothing took effect`,
    {
      retryAfterMs: overloadRetryMs,
    },
  );
}
