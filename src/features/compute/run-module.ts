/**
 * Runs the default export of a module. Threads of the pool load this file, and simulated nodes call
 * it directly.
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { isError } from "../../model/any-realm.ts";
import { LatticeError, type ErrorCode } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import { importProject } from "../../loader/import-project.ts";
import type { ModuleEnd } from "./module-end.ts";

export interface ModuleRun {
  /** The `file:` URL of the module to run. */
  readonly module: string;
  /** The encoded argument, or no bytes for `undefined`. */
  readonly input: Uint8Array;
}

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
    const { default: run } = await importProject(module);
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
