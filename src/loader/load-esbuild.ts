/** Loads esbuild when it is first needed, in a mode in which its synchronous calls are safe. */
import { isMainThread, workerData } from "node:worker_threads";
import type * as Esbuild from "esbuild";
import { requireFrom } from "../platform/node/require-from.ts";
import { borrowedEsbuild, borrowerData, bundleWith, type EsbuildCalls } from "./shared-esbuild.ts";

/** If this is "0" while esbuild loads, each synchronous call starts a process, instead of asking a thread. */
const threadsVariable = "ESBUILD_WORKER_THREADS";

let loaded: typeof Esbuild | undefined;
let borrowed: EsbuildCalls | undefined;

/** The calls of esbuild that the loader makes. A thread of `ctx.compute` borrows them from its parent. */
export function esbuild(): EsbuildCalls {
  if (workerData === borrowerData)
    return (borrowed ??= borrowedEsbuild(requireFrom(import.meta.url).resolve("esbuild")));
  const own = ownEsbuild();
  const { buildSync, transformSync } = own;
  return { buildSync, transformSync, bundle: (options, hooks) => bundleWith(own, options, hooks) };
}

export function ownEsbuild(): typeof Esbuild {
  if (loaded !== undefined) return loaded;
  const require = requireFrom(import.meta.url);
  // A thread may be terminated, and could then not collect a lasting child process.
  const isUnsafe = !isMainThread || mayPreloadCopy(require);
  const isSetHere = isUnsafe && process.env[threadsVariable] === undefined;
  if (isSetHere) process.env[threadsVariable] = "0";
  try {
    return (loaded = require("esbuild") as typeof Esbuild);
  } finally {
    if (isSetHere) Reflect.deleteProperty(process.env, threadsVariable);
  }
}

/** A copy of esbuild that `NODE_OPTIONS` preloads would run in esbuild's thread too, and answer each call twice. */
function mayPreloadCopy(require: NodeJS.Require): boolean {
  if ((process.env["NODE_OPTIONS"] ?? "") === "") return false;
  const own = require.resolve("esbuild");
  return Object.keys(require.cache).some(
    (file) => file !== own && /[\\/]esbuild[\\/]lib[\\/]main\.js$/.test(file),
  );
}
