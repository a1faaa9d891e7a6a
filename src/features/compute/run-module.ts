/**
 * Runs the default export of a module. Threads of the pool load this file, and simulated nodes call
 * it directly. It reports the end of a run as plain data, which can be sent between threads.
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { isError } from "../../model/any-realm.ts";
import { LatticeError, type ErrorCode } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { checkOptionalValue } from "../../model/value-check.ts";

export interface ModuleRun {
  /** The `file:` URL of the module to run. */
  readonly module: string;
  /** The encoded argument, or no bytes for `undefined`. */
  readonly input: Uint8Array;
}

export type ModuleEnd =
  /** The function returned. `value` is the encoded result, or empty for `undefined`. */
  | { readonly type: "ok"; readonly value: Uint8Array }
  /**
   * The module cannot be loaded or has no default function, or the result is too large or cannot be
   * encoded.
   */
  | { readonly type: "refused"; readonly code: ErrorCode; readonly message: string }
  /** The module's function threw an error. */
  | {
      readonly type: "threw";
      readonly name: string;
      readonly message: string;
      readonly stack: string;
    };

/**
 * Runs a module's default export. Failures are part of the result, so the promise never rejects.
 */
export async function runModule({ module, input }: ModuleRun): Promise<ModuleEnd> {
  const run = await load(module);
  if (typeof run !== "function") return run;
  let result: unknown;
  try {
    result = await run(input.length === 0 ? undefined : decodeValue(input));
  } catch (error) {
    return threw(error);
  }
  return encoded(result);
}

type Default = (input: unknown) => unknown;

async function load(module: string): Promise<Default | ModuleEnd> {
  try {
    const { default: run } = (await import(module)) as { readonly default?: unknown };
    if (typeof run === "function") return run as Default;
  } catch (error) {
    return refused("invalid_argument", `${module} cannot be loaded: ${messageOf(error)}`);
  }
  return refused("invalid_argument", `${module} has no function as its default export`);
}

function encoded(result: unknown): ModuleEnd {
  try {
    const value = checkOptionalValue(result, "result");
    if (value === undefined) return { type: "ok", value: new Uint8Array(0) };
    const bytes = encodeValue(value);
    // A copy: posting a view would send its whole underlying buffer.
    if (bytes.length <= limits.clientPayloadBytesMax) return { type: "ok", value: bytes.slice() };
  } catch (error) {
    if (!(error instanceof LatticeError)) return threw(error);
    return refused(error.code, error.message);
  }
  const most = `${limits.clientPayloadBytesMax} bytes`;
  return refused("too_large", `its result is above ${most}`);
}

function refused(code: ErrorCode, message: string): ModuleEnd {
  return { type: "refused", code, message };
}

function threw(error: unknown): ModuleEnd {
  const message = messageOf(error);
  if (!isError(error)) return { type: "threw", name: "Error", message, stack: message };
  return { type: "threw", name: error.name, message, stack: error.stack ?? message };
}

function messageOf(error: unknown): string {
  return isError(error) ? error.message : String(error);
}

/**
 * Returns the encoded result of a computation.
 * @throws LatticeError if it was refused, or a copy of the `Error` that the function threw
 */
export function resultOf(end: ModuleEnd): Uint8Array {
  switch (end.type) {
    case "ok":
      return end.value;
    case "refused":
      throw new LatticeError(end.code, `ctx.compute: ${end.message}`);
    case "threw": {
      const { name, message, stack } = end;
      throw Object.assign(new Error(message), { name, stack });
    }
  }
}
