/**
 * Runs a user's files for `dev`, `start` and `ctx.compute`. An import makes a bundle of the files that
 * need the compiler and that no earlier bundle holds. Node.js loads the rest. Nothing is written to disk.
 */
import { existsSync, realpathSync } from "node:fs";
import { isBuiltin } from "node:module";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { requireFrom } from "../platform/node/require-from.ts";
import { BundledFiles, urlOf, type Exports, type Init } from "./bundled-files.ts";
import {
  assetTypeOf,
  localBundle,
  notFoundCode,
  type Import,
  type Project,
  type Target,
} from "./local-bundle.ts";
import { NativeFiles } from "./native-files.ts";
import { ProjectCompiler } from "./project-compiler.ts";
import {
  isLatticework,
  isOwn,
  isPath,
  needsCompiler,
  serverOnly,
  withoutQuery,
} from "./project-files.ts";
import { importAdvice, type ImportKind } from "./project-resolver.ts";

export interface LoaderOptions {
  /** Receives warnings about the project. By default they become warnings of the process. */
  readonly warn?: (warning: string) => void;
  /** Modules that replace the installed ones, by name. */
  readonly provided?: Readonly<Record<string, Exports>>;
  /** The files that are left to Node.js. Without this set, Node.js gets only those that can be reloaded. */
  readonly native?: Set<string>;
  /** Called when `sources` have grown, as by an `import()` in a handler. */
  readonly imported?: (() => void) | undefined;
}

/** Loads each file once, so a reload needs a new instance. */
export class ProjectLoader implements Project {
  readonly compiler: ProjectCompiler;
  readonly #imported: LoaderOptions["imported"];
  readonly #provided: ReadonlyMap<string, Exports>;
  readonly #natives: NativeFiles;
  readonly #bundled: BundledFiles;
  readonly #sources = new Set<string>();
  readonly #missing = new Map<string, () => boolean>();
  /** Bundles are made one after the other, so that no two of them hold the same file. */
  #queue: Promise<unknown> = Promise.resolve();
  /** The bundle of each import that has not failed. */
  readonly #bundles = new Map<string, Promise<(waiter: Init) => Promise<Exports>>>();

  constructor({ warn, provided, native, imported }: LoaderOptions) {
    this.compiler = new ProjectCompiler(warn ?? process.emitWarning.bind(process));
    this.#imported = imported;
    this.#provided = new Map(Object.entries({ [serverOnly]: {}, ...provided }));
    this.#natives = new NativeFiles(this, this.#provided, native);
    this.#bundled = new BundledFiles(this.#provided);
    process.setSourceMapsEnabled(true);
  }

  /** The user's files that have been read, also in vain, and their configurations. */
  get sources(): readonly string[] {
    return [...this.#sources, ...this.compiler.configs.files];
  }

  /** Whether a file or package that could not be found now exists. */
  get hasFoundMissing(): boolean {
    return [...this.#missing.values()].some((exists) => exists());
  }

  hasBundled(file: string): boolean {
    return this.#bundled.has(file);
  }

  /** Imports a file by its absolute path. A name such as `price.js` may stand for `price.ts`. */
  async importFile(file: string): Promise<Exports> {
    const real = existsSync(file) ? realpathSync(file) : file;
    return this.#import({ id: real, importer: real });
  }

  /** @param waiter the module that may be waiting for this import */
  async #import(request: Import, waiter: Init = () => undefined): Promise<Exports> {
    const name = JSON.stringify(request);
    const bundle = this.#bundles.get(name) ?? this.#queue.then(() => this.#bundle(request));
    if (!this.#bundles.has(name)) this.#queue = bundle.catch(() => undefined);
    this.#bundles.set(name, bundle);
    try {
      const run = await bundle;
      return await run(waiter);
    } catch (error) {
      this.#bundles.delete(name);
      throw error;
    }
  }

  async #bundle(request: Import): Promise<(waiter: Init) => Promise<Exports>> {
    const { way, key } = await this.find(request, "lazy");
    // An ES module of Node.js needs no bundle around it.
    if (way === "imported" && path.isAbsolute(key) && !this.#bundled.has(key))
      return () => import(urlOf(key)) as Promise<Exports>;
    const bundle = await localBundle(request, this);
    return this.#bundled.add(bundle, request.importer, (file) => this.#scopeOf(file));
  }

  addSource(file: string): void {
    if (!isOwn(file) || this.#sources.has(file)) return;
    this.#sources.add(file);
    this.#imported?.();
  }

  async find({ id, importer, type }: Import, kind: ImportKind | "lazy"): Promise<Target> {
    const key = this.#keyOf(id, importer, kind === "lazy" ? "import" : kind);
    if (key === undefined && kind !== "lazy" && !URL.canParse(id)) throw notFound(id, importer);
    // The user's own hooks for Node.js may know what the compiler does not.
    if (key === undefined) return { way: "imported", key: id, hasDefault: true };
    if (!path.isAbsolute(key)) return { way: "required", key };
    if (type === undefined) return this.#bundled.targetOf(key) ?? this.#natives.targetOf(key);
    this.addSource(key);
    return { way: "bundled", key };
  }

  mustBundle(id: string, importer: string): boolean {
    const key = this.#keyOf(id, importer, "require") ?? "";
    return (
      path.isAbsolute(key) && !this.#bundled.has(key) && !this.#natives.mayTake(withoutQuery(key))
    );
  }

  /**
   * The name of a module that is no file, or else the path of the file with the import's query. As in
   * Node.js, a query makes another instance of a module.
   */
  #keyOf(id: string, importer: string, kind: ImportKind): string | undefined {
    if (this.#provided.has(id) || isBuiltin(id)) return id;
    if (isLatticework(id)) return this.#natives.leave(requireFrom(importer).resolve(id));
    const query = /^(?:\.|\/|file:)[^?]*(\?.*)/.exec(id)?.[1] ?? "";
    const name = id.startsWith("file:") ? fileURLToPath(id) : id.replace(query, "");
    if (!isPath(name) && URL.canParse(name)) return undefined;
    const find = (): string | undefined => this.compiler.resolver.fileOf(name, importer, kind);
    const file = find();
    if (file === undefined) this.#missing.set(`${importer} ${id}`, () => find() !== undefined);
    return file && file + query;
  }

  /** What `import.meta`, `import()` and `require` are in a bundled file. */
  #scopeOf(importer: string): object {
    const installed = requireFrom(importer);
    const url = pathToFileURL(importer).href;
    const fileOf = (id: string, kind: ImportKind): string | undefined =>
      isLatticework(id) ? installed.resolve(id) : this.compiler.resolver.fileOf(id, importer, kind);
    const resolveImport = (id: string): string => {
      if (isBuiltin(id)) return id.replace(/^(?:node:)?/, "node:");
      const found = fileOf(id, "import");
      if (found === undefined && !isPath(id) && !URL.canParse(id)) throw notFound(id, importer);
      return found === undefined ? new URL(id, url).href : pathToFileURL(found).href;
    };
    const resolve = (id: string, options?: NodeJS.RequireResolveOptions): string =>
      (options === undefined ? fileOf(id, "require") : undefined) ?? installed.resolve(id, options);
    const require = (id: string): unknown => {
      // The bundler works in the background, for which `require` cannot wait.
      const key = this.#keyOf(id, importer, "require") ?? id;
      if (needsCompiler(key) && !this.#bundled.has(key))
        throw new Error(
          `${importer}: "${id}" needs the compiler, so require it by a fixed name, or use await import()`,
        );
      return this.#bundled.require(key, installed);
    };
    const dirname = path.dirname(importer);
    return {
      meta: { url, filename: importer, dirname, resolve: resolveImport, env: process.env },
      require: Object.assign(require, installed, {
        resolve: Object.assign(resolve, installed.resolve),
      }),
      import: (id: unknown, options?: ImportCallOptions) =>
        this.#import(
          { id: String(id), importer, type: assetTypeOf(options?.with) },
          this.#bundled.initOf(importer),
        ),
    };
  }
}

function notFound(id: string, importer: string): Error {
  const message = `Cannot find module '${id}' from ${importer}: ${importAdvice(id, importer)}`;
  return Object.assign(new Error(message), { code: notFoundCode });
}
