/**
 * Loads a bundle of deployed code, built by `cli/deploy/bundle.ts`, into this process. A bundle is
 * the body of an async function rather than a module, because Node.js never frees a module.
 */
import path from "node:path";
import { format } from "node:util";
import { compileFunction, runInNewContext } from "node:vm";
import type { Functions } from "../../definition/function-definition.ts";
import { checkFunctionSet, functionsIn } from "../../definition/function-set.ts";
import type { Timers } from "../../platform/platform.ts";
import { readableText } from "../../platform/readable-fields.ts";
import { lacksYjs } from "../../state/lacks-yjs.ts";
import { loadedYjs, loadYjs } from "../../state/yjs.ts";
import { codeFunction } from "./code-store.ts";
import type { Bundle } from "./releases.ts";
import { deployedFrameOf, mapStackTraces, traceNameOf, type LazyMap } from "./stack-traces.ts";
import { requireFrom } from "../../platform/node/require-from.ts";

/** This package's entry-point modules, keyed by import specifier. */
export type OwnModules = Readonly<Record<string, unknown>>;

type Exports = Readonly<Record<string, unknown>>;
type Require = (name: string) => unknown;
/** The object that a bundle's code sees as `latticeworkHost`. */
interface Host {
  readonly require: Require;
  /**
   * Keeps the bundle's source map from being garbage-collected for as long as its functions exist.
   */
  readonly sourceMap: LazyMap | undefined;
  exports?: Exports;
}

/** The time limit for running a bundle's top-level code. */
export const loadMsMax = 20_000;

/**
 * Runs a bundle's top level and returns what it exports.
 * @throws Error that says why the bundle does not load
 */
export async function loadBundle(
  bundle: Bundle,
  source: Uint8Array,
  modules: OwnModules,
  timers: Timers,
): Promise<{ readonly functions: Functions; readonly auth: unknown }> {
  const text = new TextDecoder().decode(source);
  // Two copies of Yjs do not recognize each other's types.
  if (text.includes('latticeworkHost.require("yjs")')) await loadYjs();
  const installed = requireFrom(path.resolve("package.json"));
  const host: Host = {
    require: (name): unknown => (name === "yjs" ? loadedYjs() : modules[name]) ?? installed(name),
    sourceMap: mapStackTraces(bundle, text),
  };
  const filename = `${traceNameOf(bundle)}.js`;
  try {
    const body = `"use strict"; return (async () => { ${text}\n})();`;
    const run = compileFunction(body, ["latticeworkHost", "require"], { filename });
    await inTime(run.bind(undefined, host, host.require) as () => Promise<void>, timers);
  } catch (cause) {
    throw new Error(describeError(cause), { cause });
  }
  const functions = functionsIn(host.exports ?? {});
  if (functions === undefined) {
    throw new Error("it exports no functions: write export const cart = defineFunction({ … })");
  }
  checkFunctionSet(functions);
  if (codeFunction in functions) throw new Error(`the name ${codeFunction} is reserved`);
  if (lacksYjs(functions)) await loadYjs();
  return { functions, auth: host.exports!["auth"] };
}

/**
 * Runs `run` with a time limit. An endless loop is interrupted too, if it comes before the first
 * `await`.
 */
function inTime(run: () => Promise<void>, timers: Timers): Promise<void> {
  return new Promise((resolve, reject) => {
    const running = runInNewContext("run()", { run }, { timeout: loadMsMax }) as Promise<void>;
    const timer = timers.after(loadMsMax, () => {
      reject(new Error(`it has not finished loading after ${loadMsMax / 1_000} s`));
    });
    running.then(resolve, reject).finally(() => timer.cancel());
  });
}

/** Returns an error's message and its location in deployed code, redacted as in the log. */
export function describeError(error: unknown): string {
  const { message, code } = Object(error) as Partial<NodeJS.ErrnoException>;
  // A connection that fails at several addresses has a code, but an empty message.
  const what = (message === "" ? code : message) ?? format("%s", error);
  const place = deployedFrameOf(error);
  return readableText(place === undefined ? what : `${what}, ${place}`);
}
