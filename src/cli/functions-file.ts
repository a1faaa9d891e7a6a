/**
 * Loads and reloads a user's file of functions. It uses `jiti`, because Node loads a module only
 * once and, before version 22.18, cannot load TypeScript. Imports of `latticework` resolve to the
 * running copy of this package, so the file also loads in a folder where nothing is installed.
 */
import { existsSync, readFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { createJiti, type Jiti } from "jiti";
import * as latticework from "latticework";
import * as client from "latticework/client";
import * as connectors from "latticework/connectors";
import * as http from "latticework/http";
import * as node from "latticework/node";
import { programOf, type NodeProgram } from "./node-program.ts";
import { UsageError } from "./usage-error.ts";

type Exports = Readonly<Record<string, unknown>>;

/**
 * The name of a virtual module that intercepts the imports of each transpiled file. It replaces
 * `jitiImport`, the function that `jiti` compiles imports to. Otherwise JavaScript files could not
 * be reloaded, because `jiti` leaves them to Node.js, which caches modules forever.
 */
const importerModule = "latticework/(importer)";
const importerCode = `jitiImport = require("${importerModule}")(require);`;

export class FunctionsFile {
  readonly #file: string;
  readonly #jiti: Jiti;
  readonly #imported: () => void;
  /** The modules that were loaded before the user's file, which a reload leaves alone. */
  readonly #foreign: ReadonlySet<string>;
  /**
   * The user's files imported since the last load began, including those that failed and so are not
   * cached.
   */
  readonly #tried = new Set<string>();
  #missing: (() => boolean)[] = [];

  /**
   * @param imported is called when `sources` may have grown, as by an `import()` in a handler
   * @throws UsageError if there is no such file
   */
  constructor(file: string, imported: () => void = () => undefined) {
    this.#file = path.resolve(file);
    this.#imported = imported;
    if (!existsSync(this.#file)) throw new UsageError(`there is no file ${file}`);
    const plain = createJiti(this.#file, { interopDefault: false });
    this.#jiti = createJiti(this.#file, {
      interopDefault: false,
      // `plain` caches the translations, without the added code.
      fsCache: false,
      transform: (options) => ({
        code: plain.transform(options).replace(/^(?:"use strict";)?/, `$&${importerCode}`),
      }),
      virtualModules: {
        latticework,
        "latticework/client": client,
        "latticework/connectors": connectors,
        "latticework/http": http,
        "latticework/node": node,
        [importerModule]: (from: Jiti) => (id: unknown) => this.#import(from, String(id)),
      },
    });
    this.#foreign = new Set(Object.keys(this.#jiti.cache));
  }

  /** The user's own files that were read since the last load began. */
  get sources(): readonly string[] {
    const files = [this.#file, ...this.#tried, ...this.#cached()];
    return [...new Set(files.map((file) => path.resolve(file)))];
  }

  /** Whether a file or package that the last load could not find now exists. */
  get hasFoundMissing(): boolean {
    return this.#missing.some((exists) => exists());
  }

  /**
   * Loads or reloads the functions file and the user's files that it imports.
   * @throws UsageError that says what is wrong with the file
   */
  async load(): Promise<NodeProgram> {
    for (const file of this.#cached()) Reflect.deleteProperty(this.#jiti.cache, file);
    this.#tried.clear();
    this.#missing = [];
    let exported: Exports;
    try {
      exported = (await this.#import(this.#jiti, this.#file)) as Exports;
    } catch (error) {
      throw new UsageError(`${this.#file} cannot be loaded: ${reasonOf(error)}`);
    }
    return programOf(this.#file, exported);
  }

  #cached(): readonly string[] {
    const files = Object.keys(this.#jiti.cache).filter((file) => !this.#foreign.has(file));
    // An addon cannot be loaded twice.
    return files.filter((file) => isOwn(file) && !file.endsWith(".node"));
  }

  /**
   * Imports a module, and records it if it is one of the user's files.
   * @param from the loader of the importing file
   */
  async #import(from: Jiti, id: string): Promise<unknown> {
    if (isBuiltin(id) || /^(?:latticework(?:\/|$)|data:)/.test(id)) return from.import(id);
    const file = resolved(from, id);
    if (file === undefined) this.#missing.push(() => resolved(from, id) !== undefined);
    if (file === undefined || (id !== this.#file && !isOwn(file))) return from.import(id);
    const isNew = !this.#tried.has(file);
    this.#tried.add(file);
    try {
      return await importOwn(from, file);
    } finally {
      if (isNew) this.#imported();
    }
  }
}

/** Imports one of the user's files through the `require` cache, so that a reload can evict it. */
async function importOwn(from: Jiti, file: string): Promise<unknown> {
  if (file.endsWith(".cjs")) return withDefault(createRequire(file)(file));
  if (!/\.m?js$/.test(file)) return from.import(file);
  const options = { filename: file, async: true, forceTranspile: true };
  const exported: unknown =
    from.cache[file]?.exports ?? (await from.evalModule(readFileSync(file, "utf8"), options));
  return (exported as Exports | null)?.["__esModule"] === true ? exported : withDefault(exported);
}

/** Adds a `default` export to the exports of a CommonJS module, as `import` does. */
function withDefault(exported: unknown): Exports {
  return { ...(exported as Exports), default: exported };
}

/**
 * Resolves an import to a file path. It uses forward slashes even on Windows, as the cache of
 * `jiti` does.
 */
function resolved(from: Jiti, id: string): string | undefined {
  const url = from.esmResolve(id, { try: true });
  if (url?.startsWith("file:") !== true) return undefined;
  return fileURLToPath(url).replaceAll(path.sep, "/");
}

function isOwn(file: string): boolean {
  return !file.split(/[\\/]/).includes("node_modules");
}

/** An error's message, followed by the first stack frame that is in a user's file. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const place = error.stack
    ?.split("\n")
    .find((line) => /^\s+at (?!.*(?:node:|file:|node_modules|<anonymous>\)))/.test(line));
  return place === undefined ? error.message : `${error.message}\n${place}`;
}
