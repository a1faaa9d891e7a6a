/** Runs code as a CommonJS module of Node.js, whose `require` and `import()` ask the loader. */
import { Module } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { requireFrom } from "../platform/node/require-from.ts";
import { importName, withImportName } from "./module-links.ts";

export type Exports = Readonly<Record<string, unknown>>;

/** How a running file reaches other files. */
export interface Importer {
  readonly require: (id: string) => unknown;
  readonly import: (id: unknown, options?: ImportCallOptions) => Promise<Exports>;
  readonly resolve: (id: string) => string;
  /** Finds a file for `require.resolve`, which by itself knows neither TypeScript nor `paths`. */
  readonly findSource: (id: string) => string | undefined;
}

/** The modules that `requireScript` has put into the cache of Node.js. */
const made = new WeakSet<Module>();
// eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment -- the cache holds instances, but is declared with an interface
const cache = requireFrom(import.meta.url).cache as Record<string, Module | undefined>;

/**
 * Runs a CommonJS file once. It runs in the cache of Node.js, so that every `require` shares the result.
 * @param parent the file that asks for it
 */
export function requireScript(
  file: string,
  code: string,
  parent: string,
  importerOf: () => Importer,
): unknown {
  const known = cache[file];
  if (known !== undefined && (known.loaded || made.has(known))) return known.exports;
  const importer = importerOf();
  if (known !== undefined) {
    adoptScript(file, importer);
    // Only Node.js knows whether a module of its own is running, or has only been linked.
    return requireFrom(parent)(file);
  }
  const script = scriptOf(new Module(file, cache[parent] ?? new Module(parent)), importer);
  made.add(script);
  cache[file] = script;
  try {
    runScript(script, withImportName(code));
  } catch (error) {
    Reflect.deleteProperty(cache, file);
    throw error;
  }
  script.loaded = true;
  return script.exports;
}

/** Makes a CommonJS file that Node.js has linked, but not run, ask the loader for what it imports. */
export function adoptScript(file: string, importer: Importer): void {
  const script = cache[file];
  if (script === undefined || script.loaded || made.has(script)) return;
  Object.assign(scriptOf(script, importer), {
    _compile: (code: string) => runScript(script, withImportName(code)),
  });
}

/** Equips the CommonJS module in which a file runs. Node.js applies source maps to such modules. */
export function scriptOf(script: Module, importer: Importer): Module {
  const file = script.id;
  const url = pathToFileURL(file).href;
  const meta = {
    url,
    filename: file,
    dirname: path.dirname(file),
    resolve: importer.resolve,
    env: process.env,
  };
  const paths = requireFrom(file).resolve.paths("package") ?? [];
  const widen = (require: NodeJS.Require): void => {
    const { resolve } = require;
    const widened = (id: string, options?: NodeJS.RequireResolveOptions): string =>
      (options === undefined ? importer.findSource(id) : undefined) ?? resolve(id, options);
    require.resolve = Object.assign(widened, resolve);
  };
  const latticework = { meta, import: importer.import, widen };
  return Object.assign(script, { filename: file, paths, require: importer.require, latticework });
}

/** Runs CommonJS code whose `import()` has been replaced by `importName`. */
export function runScript(script: Module, code: string): unknown {
  const load = `function ${importName}(id, options) { return module.latticework.import(id, options); }`;
  // This method is how every loader of CommonJS runs code, but it has no declared type.
  const { _compile: compile } = Module.prototype as unknown as Record<
    "_compile",
    (...words: string[]) => unknown
  >;
  return compile.call(script, `${code}\n${load}`, script.filename, "commonjs");
}

/** Calls the `import()` of Node.js as `importer` would. */
export function importFrom(
  importer: string,
  id: string,
  type: string | undefined,
): Promise<Exports> {
  const script = Object.assign(new Module(importer), { filename: importer });
  const options = type === undefined ? {} : { with: { type } };
  const code = `return import(${JSON.stringify(id)}, ${JSON.stringify(options)});`;
  return runScript(script, code) as Promise<Exports>;
}
