/**
 * Implements `ctx.compute`, which runs a module's function in a worker thread and cancels it when
 * the turn ends.
 */
import { checkComputeOptions, type ComputeOptions } from "../../definition/compute-options.ts";
import { quote } from "../../definition/checks/known-names.ts";
import { noBytes } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { parseUrl } from "../../model/parse-url.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import { computeQueueMax, type ComputeRun } from "../../platform/compute.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { TurnPromise } from "../../runtime/context/turn-promise.ts";

export type ComputeServices = Pick<Runtime, "compute" | "platform" | "turns" | "values">;

/** How many computations of each turn have yet to end. */
const openCounts = new WeakMap<Turn, number>();

interface TurnComputation {
  /** The module URL as the handler passed it, not yet validated. */
  readonly module: unknown;
  readonly input: unknown;
  readonly options: ComputeOptions;
}

/**
 * Runs one `ctx.compute` call. Rejects if the function throws or cannot run, or if the turn is
 * aborted.
 */
export function compute(
  turn: Turn,
  services: ComputeServices,
  computation: TurnComputation,
): Promise<Value | undefined> {
  const origin = { turn, platform: services.platform, what: "ctx.compute" };
  const abort = new AbortController();
  const promise = new TurnPromise<Value | undefined>(origin, (resolve, reject) => {
    perform(turn, services, computation, abort).then(resolve, reject);
  });
  promise.stop = (error) => abort.abort(error);
  return promise;
}

async function perform(
  turn: Turn,
  services: ComputeServices,
  { module, input, options }: TurnComputation,
  abort: AbortController,
): Promise<Value | undefined> {
  turn.checkActive();
  const forget = turn.onRevoke((reason) => {
    abort.abort(reason());
  });
  let timer: { cancel(): void } | undefined;
  openCounts.set(turn, (openCounts.get(turn) ?? 0) + 1);
  try {
    const { timeoutMs } = checkComputeOptions(options);
    const url = urlOf(module);
    const bytes = encoded(services, input);
    if (timeoutMs !== undefined) {
      timer = services.platform.timers.after(timeoutMs, () => {
        abort.abort(tooLate(url, timeoutMs));
      });
    }
    const result = await runBilled(turn, services, {
      module: url,
      input: bytes,
      signal: abort.signal,
    });
    turn.checkActive();
    return result.length === 0 ? undefined : services.values.decode(result);
  } catch (error) {
    const isFull = error instanceof LatticeError && error.code === "overloaded";
    throw turn.letPass(isFull && openCounts.get(turn)! > computeQueueMax ? tooMany() : error);
  } finally {
    openCounts.set(turn, openCounts.get(turn)! - 1);
    forget();
    timer?.cancel();
  }
}

/**
 * Runs a computation in the thread pool, and bills the time that it occupies a thread, even if it
 * fails or is terminated.
 */
async function runBilled(
  { request: { address, metadata } }: Turn,
  services: ComputeServices,
  run: ComputeRun,
): Promise<Uint8Array> {
  const { clock } = services.platform;
  let beganAt = Infinity;
  try {
    return await services.compute.run({ ...run, onBegin: () => (beganAt = clock.now()) });
  } finally {
    const cpuMs = clock.now() - beganAt;
    if (cpuMs > 0) services.turns.meter.bill({ address, principal: metadata.principal, cpuMs });
  }
}

function urlOf(module: unknown): string {
  // This avoids `instanceof`, because jsdom has its own `URL` class.
  const url = (module as { readonly href?: unknown } | undefined)?.href ?? module;
  if (typeof url === "string" && url.startsWith("file:") && parseUrl(url) !== undefined) return url;
  throw new LatticeError(
    "invalid_argument",
    'ctx.compute takes the file: URL of a module, as in new URL("../../functions/price.js", import.meta.url); ' +
      `got ${quote(String(url))}`,
  );
}

function encoded({ values }: ComputeServices, input: unknown): Uint8Array {
  const value = checkOptionalValue(input, "input");
  if (value === undefined) return noBytes;
  const bytes = values.encode(value);
  if (bytes.length <= limits.clientPayloadBytesMax) return bytes;
  const most = `${limits.clientPayloadBytesMax} bytes`;
  throw new LatticeError("too_large", `ctx.compute: its input is above ${most}`);
}

/** The error of a turn that fills the queue by itself, so that no retry would find room. */
function tooMany(): LatticeError {
  const most = `one run can have ${computeQueueMax} computations under way`;
  return new LatticeError("too_large", `ctx.compute: ${most}: await them in batches`);
}

function tooLate(url: string, timeoutMs: number): LatticeError {
  const what = `${url} did not end in ${timeoutMs} ms and was terminated`;
  return new LatticeError("deadline_exceeded", `ctx.compute: ${what}`);
}
