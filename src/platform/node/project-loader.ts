/**
 * Loads and reloads a user's module as a web framework would. It uses `jiti`, because Node loads a
 * module only once, wants the full name of each file and, before version 22.18, cannot load
 * TypeScript.
 */
import { readFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { createJiti, type Jiti } from "jiti";
import { mappedPaths } from "./project-paths.ts";

type Exports = Readonly<Record<string, unknown>>;

/**
 * The name of a virtual module that intercepts the imports of each transpiled file. It replaces
 * `require` and `jitiImport`, the functions that `jiti` compiles imports to. Otherwise JavaScript
 * files could not be reloaded, because `jiti` leaves them to Node.js, which caches modules forever.
 */
const importerModule = "latticework/(importer)";
const importerCode = `[jitiImport, require] = require("${importerModule}")(require, module.filename);`;

/** Frameworks keep a file that imports this module out of browsers. On a server it is empty. */
export const serverOnly = "server-only";

/** What to do about an import that leads nowhere. */
export const importAdvice =
  'check its spelling, install its package, or map it in "paths" of the nearest tsconfig.json';

export interface LoaderOptions {
  /** Modules that replace the installed ones, by name. */
  readonly provided?: Exports;
  /** Whether to keep translations on disk, perhaps in the shared temporary folder. */
  readonly isCached?: boolean;
  /** Called when `sources` may have grown, as by an `import()` in a handler. */
  readonly imported?: (() => void) | undefined;
}

export class ProjectLoader {
  readonly #file: string;
  readonly #jiti: Jiti;
  readonly #provided: Exports;
  readonly #imported: (() => void) | undefined;
  /** The modules that were loaded before the user's file, which a reload leaves alone. */
  readonly #foreign: ReadonlySet<string>;
  /**
   * The user's files imported since the last load began, including those that failed and so are not
   * cached, and the configurations that were read to find them.
   */
  readonly #tried = new Set<string>();
  #missing: (() => boolean)[] = [];

  constructor(file: string, { provided, isCached = false, imported }: LoaderOptions = {}) {
    this.#file = path.resolve(file);
    this.#imported = imported;
    this.#provided = { ...provided, [serverOnly]: {} };
    const plain = createJiti(this.#file, {
      interopDefault: false,
      ...(isCached ? {} : { fsCache: false }),
    });
    this.#jiti = createJiti(this.#file, {
      interopDefault: false,
      // `plain` caches the translations, without the added code.
      fsCache: false,
      transform: (options) => ({
        code: plain.transform(options).replace(/^(?:"use strict";)?/, `$&${importerCode}`),
      }),
      virtualModules: {
        ...this.#provided,
        [importerModule]: (from: Jiti, importer: string) => [
          (id: unknown) => this.#import(from, String(id), importer),
          // eslint-disable-next-line @typescript-eslint/no-deprecated -- `require` must be synchronous
          Object.assign((id: string): unknown => from(this.#unmapped(from, id, importer)), from),
        ],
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

  /** Loads or reloads the module and the user's files that it imports. */
  async load(): Promise<Exports> {
    for (const file of this.#cached()) Reflect.deleteProperty(this.#jiti.cache, file);
    this.#tried.clear();
    this.#missing = [];
    return (await this.#import(this.#jiti, this.#file, this.#file)) as Exports;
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
  async #import(from: Jiti, name: string, importer: string): Promise<unknown> {
    if (this.#isNoFile(name)) return from.import(name);
    const id = this.#unmapped(from, name, importer);
    // A linked copy of Latticework lies outside `node_modules`, but is not the user's code.
    const file = /^latticework(?:\/|$)/.test(id) ? undefined : resolved(from, id);
    if (file === undefined || (id !== this.#file && !isOwn(file))) return from.import(id);
    const isNew = !this.#tried.has(file);
    this.#tried.add(file);
    try {
      return await importOwn(from, file);
    } finally {
      if (isNew) this.#imported?.();
    }
  }

  #isNoFile(id: string): boolean {
    return isBuiltin(id) || id.startsWith("data:") || Object.hasOwn(this.#provided, id);
  }

  /**
   * Returns `id` if it can be imported as it is, or else the file that `paths` give for it.
   * @throws Error `MODULE_NOT_FOUND` if there is neither
   */
  #unmapped(from: Jiti, id: string, importer: string): string {
    if (this.#isNoFile(id) || resolved(from, id) !== undefined) return id;
    const paths = mappedPaths(id, importer, this.#tried);
    const file = firstFile(from, paths);
    if (file !== undefined) return file;
    this.#missing.push(() => firstFile(from, [id, ...paths]) !== undefined);
    const tried = paths.length === 0 ? "" : ` (tried ${[...new Set(paths)].join(", ")})`;
    const advice = id === importer ? "" : ` from ${importer}${tried}: ${importAdvice}`;
    throw Object.assign(new Error(`Cannot find module '${id}'${advice}`), {
      code: "MODULE_NOT_FOUND",
    });
  }
}

/** The file that `paths` give for an import, and the file of an installed package of that name. */
export function resolutionsOf(
  id: string,
  importer: string,
): Record<"mapped" | "installed", string | undefined> {
  const from = createJiti(importer, { fsCache: false });
  const installed = resolved(from, id);
  try {
    return { installed, mapped: firstFile(from, mappedPaths(id, importer, new Set())) };
  } catch {
    // esbuild reads the configuration too. It tolerates some faults, and reports the others.
    return { installed, mapped: undefined };
  }
}

function firstFile(from: Jiti, ids: readonly string[]): string | undefined {
  return ids.map((id) => resolved(from, id)).find((file) => file !== undefined);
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

/** Whether a file is the user's, and not part of an installed package. */
export function isOwn(file: string): boolean {
  return !file.split(/[\\/]/).includes("node_modules");
}
