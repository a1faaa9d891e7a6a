/**
 * Runs a user's files as `ProjectCompiler` resolves and compiles them, each once, and leaves installed
 * packages to Node.js. Nothing is written to disk, and no other module of the process is affected.
 */
import { isBuiltin } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import { types } from "node:util";
import { linksOf, type Link } from "./module-links.ts";
import { linksNatively } from "./plain-javascript.ts";
import { importAdvice, ProjectCompiler, type ImportKind } from "./project-compiler.ts";
import {
  declaredFormat,
  isLatticework,
  isOwn,
  needsCompiler,
  serverOnly,
} from "./project-files.ts";
import {
  ProjectModule,
  runScript,
  scriptOf,
  type Exports,
  type Importer,
} from "./project-module.ts";
import { requireFrom } from "../platform/node/require-from.ts";

export interface LoaderOptions {
  /** Receives warnings about the project. By default they become warnings of the process. */
  readonly warn?: (warning: string) => void;
  /** Modules that replace the installed ones, by name. */
  readonly provided?: Readonly<Record<string, Exports>>;
  /** The user's files that Node.js has loaded already. */
  readonly native?: ReadonlySet<string>;
  /** Called when `sources` have grown, as by an `import()` in a handler. */
  readonly imported?: (() => void) | undefined;
}

/** What an import stands for. */
type Target =
  | { readonly type: "given"; readonly exports: Exports; readonly file?: undefined }
  /** Node.js loads it. `file` may also be the name of a built-in module, or a `data:` URL. */
  | { readonly type: "native"; readonly file: string }
  | { readonly type: "script"; readonly file: string; readonly code: string }
  | Opened;

interface Opened {
  readonly type: "module";
  readonly file: string;
  readonly module: ProjectModule;
  /** What each of the module's links stands for. */
  targets: readonly Target[];
  /** The modules that this one waits for, by which a cycle is recognized. */
  readonly awaited: Set<Opened>;
  /** The checks of imports that must wait until this module has run. */
  readonly checks: (() => void)[];
  running?: Promise<void>;
  failure?: { readonly error: unknown };
  phase: "opened" | "running" | "ended";
}

const nativeRequire = requireFrom(import.meta.url);

/** Loads each file once, so a reload needs a new instance. */
export class ProjectLoader {
  readonly #options: LoaderOptions;
  readonly #compiler: ProjectCompiler;
  readonly #targets = new Map<string, Target>();
  readonly #sources = new Set<string>();
  readonly #missing = new Map<string, () => boolean>();

  constructor(options: LoaderOptions) {
    this.#options = options;
    this.#compiler = new ProjectCompiler(options.warn ?? process.emitWarning.bind(process));
    process.setSourceMapsEnabled(true);
  }

  /** The user's files that have been read, also in vain, and their configurations. */
  get sources(): readonly string[] {
    return [...this.#sources, ...this.#compiler.configs.files];
  }

  /** Whether a file or package that could not be found now exists. */
  get hasFoundMissing(): boolean {
    return [...this.#missing.values()].some((exists) => exists());
  }

  /** Imports a file by its absolute path. */
  async import(file: string): Promise<Exports> {
    return this.#importerOf(file).import(file);
  }

  #importerOf(file: string, self?: () => Opened): Importer {
    const known = new Map<string, Target>();
    const find = (id: string, kind: ImportKind): Target => {
      const target = known.get(kind + id) ?? this.#find([id], file, kind)[0]!;
      known.set(kind + id, target);
      return target;
    };
    const resolve = (id: string, kind: ImportKind): string | undefined =>
      isLatticework(id)
        ? requireFrom(file).resolve(id)
        : this.#compiler.resolve([id], file, kind)[0]!.file;
    return {
      findSource: (id) => resolve(id, "require"),
      require: (id) => this.#require(find(id, "require")),
      import: async (id) => {
        // As in Node.js, the imported module runs after the code that asks for it.
        await Promise.resolve();
        const source = await this.#import(find(String(id), "import"), file, self?.());
        return source instanceof ProjectModule ? source.namespace : source;
      },
      resolve: (id) => {
        if (isBuiltin(id)) return id.replace(/^(?:node:)?/, "node:");
        const found = resolve(id, "import");
        return new URL(found === undefined ? id : pathToFileURL(found), pathToFileURL(file)).href;
      },
    };
  }

  /**
   * Resolves imports, and compiles the files behind them and all that those import statically.
   * @throws Error `MODULE_NOT_FOUND`, or one that names what cannot be compiled
   */
  #find(names: readonly string[], importer: string, kind: ImportKind): readonly Target[] {
    // As in Node.js, a query makes another instance of a module.
    const queries = names.map((id) => /^(?:\.|\/|file:)[^?]*(\?.*)/.exec(id)?.[1] ?? "");
    const ids = names.map((id, at) =>
      id.startsWith("file:") ? fileURLToPath(id) : id.replace(queries[at]!, ""),
    );
    const special = ids.map((id) => this.#special(id, importer));
    const others = ids.filter((_, at) => special[at] === undefined);
    const files = this.#compiler.resolve(others, importer, kind).map(({ file }) => file);
    return ids.map((id, at) => {
      if (special[at] !== undefined) return special[at];
      const file = files.shift();
      if (file === undefined) throw this.#notFound(id, importer, kind);
      const isCompiled = isOwn(file) || needsCompiler(file) || id === importer;
      const key = file + queries[at]!;
      return (
        this.#targets.get(key) ?? (isCompiled ? this.#open(file, key) : { type: "native", file })
      );
    });
  }

  #special(id: string, importer: string): Target | undefined {
    const { provided = {} } = this.#options;
    if (Object.hasOwn(provided, id)) return { type: "given", exports: provided[id]! };
    if (id === serverOnly) return { type: "given", exports: {} };
    if (isBuiltin(id) || id.startsWith("data:")) return { type: "native", file: id };
    return isLatticework(id)
      ? { type: "native", file: requireFrom(importer).resolve(id) }
      : undefined;
  }

  #notFound(id: string, importer: string, kind: ImportKind): Error {
    const exists = (): boolean =>
      this.#compiler.resolve([id], importer, kind)[0]!.file !== undefined;
    this.#missing.set(`${importer} ${id}`, exists);
    const advice = id === importer ? "" : ` from ${importer}: ${importAdvice}`;
    const code = kind === "import" ? "ERR_MODULE_NOT_FOUND" : "MODULE_NOT_FOUND";
    return Object.assign(new Error(`Cannot find module '${id}'${advice}`), { code });
  }

  #open(file: string, key = file): Target {
    if (isOwn(file) && !this.#sources.has(file)) {
      this.#sources.add(file);
      this.#options.imported?.();
    }
    if (/\.(?:json|node)$/.test(file) || this.#options.native?.has(key) === true)
      return { type: "native", file };
    const compiled = this.#compiler.compile(file);
    if (compiled.format === "commonjs")
      return this.#keep(key, { type: "script", file, code: compiled.code });
    const module = new ProjectModule(
      file,
      compiled,
      this.#importerOf(file, () => opened),
    );
    const fields = { targets: [], awaited: new Set<Opened>(), checks: [] };
    const opened: Opened = this.#keep(key, {
      type: "module",
      file,
      module,
      phase: "opened",
      ...fields,
    });
    try {
      opened.targets = this.#find(
        module.links.map(({ id }) => id),
        file,
        "import",
      );
    } catch (error) {
      opened.failure = { error };
      throw error;
    }
    for (const [at, target] of opened.targets.entries())
      if (target.type === "module") module.bind(module.links[at]!, target.module);
    return opened;
  }

  #keep<Kept extends Target>(key: string, target: Kept): Kept {
    this.#targets.set(key, target);
    return target;
  }

  /** @param waiter the module that waits for the import, if it may be part of a cycle */
  async #import(
    target: Target,
    importer: string,
    waiter?: Opened,
  ): Promise<ProjectModule | Exports> {
    if (target.type === "native" && /^data:|\.m?[jt]s$/.test(target.file))
      return this.#importNatively(target.file, importer, waiter);
    if (target.type !== "module") return this.#importSync(target, importer);
    waiter?.awaited.add(target);
    try {
      if (target.phase === "opened") target.running = this.#run(target);
      await target.running;
    } finally {
      waiter?.awaited.delete(target);
    }
    return this.#importSync(target, importer);
  }

  async #importNatively(
    file: string,
    importer: string,
    waiter?: Opened,
  ): Promise<ProjectModule | Exports> {
    const url = file.startsWith("data:") ? file : pathToFileURL(file).href;
    try {
      const namespace = (await import(url)) as Exports;
      const script = nativeRequire.cache[file];
      const isScript = script !== undefined && script.exports === namespace["default"];
      return isScript ? namespaceOf(script.exports, file, importer) : namespace;
    } catch (error) {
      if (url === file || (await linksNatively(url))) throw error;
      // The package is written for bundlers.
      return this.#import(this.#targets.get(file) ?? this.#open(file), importer, waiter);
    }
  }

  /** Runs a module after its imports. A failure is recorded, and thrown to every importer. */
  async #run(opened: Opened): Promise<void> {
    opened.phase = "running";
    try {
      for (const [at, target] of opened.targets.entries()) {
        const isCycle = target.type === "module" && waitsFor(target, opened);
        const source = isCycle
          ? this.#importSync(target, opened.file)
          : await this.#import(target, opened.file, opened);
        this.#link(opened, opened.module.links[at]!, target, source);
      }
      const result = opened.module.run();
      if (opened.module.awaits) await result;
      end(opened);
    } catch (error) {
      opened.failure = { error };
    }
  }

  #runSync(opened: Opened): void {
    if (opened.module.awaits) throw new Error(`${opened.file} awaits, so require() cannot load it`);
    opened.phase = "running";
    try {
      for (const [at, target] of opened.targets.entries())
        this.#link(opened, opened.module.links[at]!, target, this.#importSync(target, opened.file));
      opened.module.run();
      end(opened);
    } catch (error) {
      opened.failure = { error };
    }
  }

  #importSync(target: Target, importer: string): ProjectModule | Exports {
    if (target.type === "given") return target.exports;
    const exported = this.#require(target);
    if (target.type === "module" && target.module.script === undefined) return target.module;
    return namespaceOf(exported, target.file, importer);
  }

  #require(target: Target): unknown {
    if (target.type === "given") return target.exports;
    if (target.type === "native") return nativeRequire(target.file);
    if (target.type === "script") return this.#runScript(target.file, target.code);
    if (target.phase === "opened") this.#runSync(target);
    if (target.failure) throw target.failure.error;
    const { script, namespace } = target.module;
    return script === undefined ? namespace : script.exports;
  }

  /** Runs a CommonJS file in the cache of Node.js, so that its `require` shares the result. */
  #runScript(file: string, code: string): unknown {
    const { cache } = nativeRequire;
    if (cache[file] !== undefined) return cache[file].exports;
    const script = scriptOf(file, this.#importerOf(file));
    cache[file] = script;
    try {
      runScript(script, linksOf(code).body);
    } catch (error) {
      Reflect.deleteProperty(cache, file);
      throw error;
    }
    script.loaded = true;
    return script.exports;
  }

  /** @throws SyntaxError if the link asks for a value that its source lacks */
  #link(opened: Opened, link: Link, target: Target, source: ProjectModule | Exports): void {
    const { file, module } = opened;
    const missing = module.bind(link, source);
    if (missing.length > 0 && target.type === "module" && target.phase !== "ended") {
      target.checks.push(() => {
        this.#link(opened, link, target, source);
      });
      return;
    }
    for (const local of missing) {
      const name = link.names.get(local)!;
      const from = isLatticework(link.id) || isBuiltin(link.id) ? undefined : target.file;
      const mayBeType = needsCompiler(file) && this.#compiler.mayBeType(name, from);
      if (!mayBeType || !module.dropExportsOf(local))
        throw new SyntaxError(`${file}: "${link.id}" has no export "${name}"`);
    }
  }
}

function end(opened: Opened): void {
  opened.phase = "ended";
  for (const check of opened.checks.splice(0)) check();
}

function waitsFor(waiter: Opened, awaited: Opened): boolean {
  const reached = new Set([waiter]);
  for (const each of reached) for (const next of each.awaited) reached.add(next);
  return reached.has(awaited);
}

/**
 * What `import` sees of a result of `require`. As in esbuild, `default` is the whole result, unless
 * that was compiled from an ES module and the importer is not declared to be one.
 */
function namespaceOf(exported: unknown, file: string, importer: string): Exports {
  if (types.isModuleNamespaceObject(exported)) return exported as Exports;
  const all = Object(exported) as Exports;
  const isCompiled = all["__esModule"] === true && "default" in all && !file.endsWith(".json");
  const isWhole = !isCompiled || declaredFormat(importer) === "module";
  const namespace = Object.create(Object.getPrototypeOf(all) as object | null) as Exports;
  const names = Array.isArray(all) ? [] : Object.getOwnPropertyNames(all);
  for (const name of new Set(["default", ...names])) {
    const get = name === "default" && isWhole ? () => exported : () => all[name];
    const enumerable = name === "default" || Object.prototype.propertyIsEnumerable.call(all, name);
    Object.defineProperty(namespace, name, { get, enumerable });
  }
  return namespace;
}
