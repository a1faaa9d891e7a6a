/** The options of `ctx.compute`. */
import { limits } from "../model/limits.ts";
import { checkOptions, milliseconds } from "./checks/options.ts";

export interface ComputeOptions {
  /**
   * Time limit of the computation in milliseconds, including the wait for a thread: 1 … 300,000.
   * @default the time that the call has left
   */
  readonly timeoutMs?: number | undefined;
}

const rules = { timeoutMs: milliseconds(limits.deadlineMsMax) };

/** Validates the options of `ctx.compute`. @throws LatticeError `invalid_argument` */
export function checkComputeOptions(options: unknown): ComputeOptions {
  return checkOptions("ctx.compute", options, rules, "module, input, { timeoutMs: 1_000 }");
}
