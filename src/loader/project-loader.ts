/**
 * Runs a user's files as `ProjectCompiler` resolves and compiles them, each once, and leaves installed
 * packages to Node.js. Nothing is written to disk.
 */
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { isBuiltin } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import { requireFrom } from "../platform/node/require-from.ts";
import { importFrom, requireScript, type Exports, type Importer } from "./commonjs-files.ts";
import { namespaceOf } from "./interop.ts";
import type { Link } from "./module-links.ts";
import { NativeModules, type NativeFiles, type Waiter } from "./native-modules.ts";
import { linksNatively } from "./plain-javascript.ts";
import { ProjectCompiler } from "./project-compiler.ts";
import { isLatticework, isOwn, isPath, needsCompiler, serverOnly } from "./project-files.ts";
import { ProjectModule } from "./project-module.ts";
import { importAdvice, type ImportKind } from "./project-resolver.ts";
import { mayPassOnType } from "./type-exports.ts";

export interface LoaderOptions {
  /** Receives warnings about the project. By default they become warnings of the process. */
  readonly warn?: (warning: string) => void;
  /** Modules that replace the installed ones, by name. */
  readonly provided?: Readonly<Record<string, Exports>>;
  /** If given, Node.js runs the JavaScript that it can run, which can then never be reloaded. */
  readonly production?: NativeFiles;
  /** Called when `sources` have grown, as by an `import()` in a handler. */
  readonly imported?: (() => void) | undefined;
}

/** What an import stands for. */
type Target =
  | { readonly type: "given"; readonly exports: Exports; readonly file?: undefined }
  /** Node.js loads it. `file` may also be the name of a built-in module, or a `data:` URL. */
  | { readonly type: "native"; readonly file: string; readonly query?: string }
  /** The compiler does not know it, but the user's own hooks for Node.js may. */
  | { readonly type: "foreign"; readonly file: string; readonly request: Request }
  /** An ES module that becomes `native` if Node.js can link it, and else is opened. */
  | { readonly type: "undecided"; readonly file: string; readonly query: string }
  | { readonly type: "script"; readonly file: string; readonly code: string }
  | Opened;

/** An import as it is written, with its attribute `type`. */
interface Request {
  readonly id: string;
  readonly type?: string | undefined;
  readonly isLazy?: boolean;
}

interface Opened extends Waiter {
  readonly type: "module";
  readonly file: string;
  readonly module: ProjectModule;
  /** What each of the module's links stands for. */
  targets: readonly Target[];
  /** The checks of imports that must wait until this module has run. */
  readonly checks: (() => void)[];
  running?: Promise<void>;
  failure?: { readonly error: unknown };
  phase: "opened" | "running" | "ended";
}

const nativeRequire = requireFrom(import.meta.url);
/** Matches the files that the loader can read. */
const readableFiles = /(?:\.(?:[cm]?[jt]sx?|json|node|txt|css)|[\\/]\.?[^.\\/]*)$/;

/** Loads each file once, so a reload needs a new instance. */
export class ProjectLoader {
  readonly #options: LoaderOptions;
  readonly #compiler: ProjectCompiler;
  readonly #natives: NativeModules | undefined;
  readonly #targets = new Map<string, Target>();
  readonly #sources = new Set<string>();
  readonly #missing = new Map<string, () => boolean>();

  constructor(options: LoaderOptions) {
    this.#options = options;
    this.#compiler = new ProjectCompiler(options.warn ?? process.emitWarning.bind(process));
    this.#natives =
      options.production &&
      new NativeModules(options.production, {
        resolver: this.#compiler.resolver,
        hasOpened: (file) => this.#hasOpened(file),
        importerOf: (file, waiter) => this.#importerOf(file, () => waiter),
      });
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
    // A name such as `price.js` may stand for `price.ts`.
    const real = existsSync(file) ? realpathSync(file) : file;
    return this.#importerOf(real).import(real);
  }

  #importerOf(file: string, self?: () => Waiter | undefined): Importer {
    const known = new Map<string, Target>();
    const find = (request: Request, kind: ImportKind): Target => {
      const key = `${kind} ${request.type} ${request.id}`;
      const target = known.get(key) ?? this.#find([request], file, kind)[0]!;
      if (target.type !== "foreign") known.set(key, target);
      return target;
    };
    const resolve = (id: string, kind: ImportKind): string | undefined =>
      isLatticework(id)
        ? requireFrom(file).resolve(id)
        : this.#compiler.resolver.fileOf(id, file, kind);
    return {
      findSource: (id) => resolve(id, "require"),
      require: (id) => this.#require(find({ id }, "require"), file),
      import: async (id, options) => {
        // As in Node.js, the imported module runs after the code that asks for it.
        await Promise.resolve();
        const request = { id: String(id), type: options?.with?.["type"], isLazy: true };
        const target = await this.#decided(find(request, "import"), self?.());
        const source = await this.#import(target, file, self?.());
        return source instanceof ProjectModule ? source.namespace : source;
      },
      resolve: (id) => {
        if (isBuiltin(id)) return id.replace(/^(?:node:)?/, "node:");
        const found = resolve(id, "import");
        if (found !== undefined) return pathToFileURL(found).href;
        if (!isPath(id) && !URL.canParse(id)) throw this.#notFound(id, file, "import");
        return new URL(id, pathToFileURL(file)).href;
      },
    };
  }

  /**
   * Resolves imports, and compiles the files behind them and all that those import statically.
   * @throws Error `MODULE_NOT_FOUND`, or one that names what cannot be compiled
   */
  #find(requests: readonly Request[], importer: string, kind: ImportKind): readonly Target[] {
    // As in Node.js, a query makes another instance of a module.
    const queries = requests.map(({ id }) => /^(?:\.|\/|file:)[^?]*(\?.*)/.exec(id)?.[1] ?? "");
    const ids = requests.map(({ id }, at) =>
      id.startsWith("file:") ? fileURLToPath(id) : id.replace(queries[at]!, ""),
    );
    const special = ids.map((id) => this.#special(id, importer));
    const others = ids.filter((_, at) => special[at] === undefined);
    const files = this.#compiler.resolver.resolve(others, importer, kind).map(({ file }) => file);
    return requests.map((request, at): Target => {
      if (special[at] !== undefined) return special[at];
      const [id, query, file] = [ids[at]!, queries[at]!, files.shift()];
      if (file !== undefined) return this.#targetOf(file, query, request, importer);
      const mayExist = kind === "require" || request.isLazy === true || URL.canParse(id);
      if (this.#natives !== undefined && mayExist) return { type: "foreign", file: id, request };
      throw this.#notFound(id, importer, kind);
    });
  }

  #targetOf(file: string, query: string, request: Request, importer: string): Target {
    if (request.type === "text" || request.type === "bytes") return this.#asset(file, request.type);
    const known = this.#targets.get(file + query);
    if (known !== undefined) return known;
    if (!readableFiles.test(file)) return { type: "foreign", file, request };
    // The file that a command was given imports itself, and may lie in a package.
    if (!isOwn(file) && !needsCompiler(file) && request.id !== importer)
      return { type: "native", file };
    return this.#natives?.mayTake(file, this.#hasOpened(importer)) === true
      ? { type: "undecided", file, query }
      : this.#open(file, query);
  }

  #hasOpened(file: string): boolean {
    return this.#targets.get(file)?.type === "module";
  }

  #asset(file: string, type: "text" | "bytes"): Target {
    this.#addSource(file);
    const bytes = readFileSync(file);
    const value = type === "text" ? bytes.toString() : new Uint8Array(bytes);
    return { type: "given", exports: { default: value } };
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
    const exists = (): boolean => this.#compiler.resolver.fileOf(id, importer, kind) !== undefined;
    this.#missing.set(`${importer} ${id}`, exists);
    const advice = id === importer ? "" : ` from ${importer}: ${importAdvice(id, importer)}`;
    const code = kind === "import" ? "ERR_MODULE_NOT_FOUND" : "MODULE_NOT_FOUND";
    return Object.assign(new Error(`Cannot find module '${id}'${advice}`), { code });
  }

  #addSource(file: string): void {
    if (!isOwn(file) || this.#sources.has(file)) return;
    this.#sources.add(file);
    this.#options.imported?.();
  }

  #open(file: string, query = ""): Target {
    const key = file + query;
    const known = this.#targets.get(key);
    if (known !== undefined) return known;
    this.#addSource(file);
    if (/\.(?:json|node)$/.test(file) || this.#natives?.has(file) === true)
      return { type: "native", file, query };
    const compiled = this.#compiler.compile(file);
    if (compiled.format === "commonjs")
      return this.#keep(key, { type: "script", file, code: compiled.code });
    const module = new ProjectModule(
      file,
      compiled,
      this.#importerOf(file, () => opened),
    );
    const fields = { targets: [], awaited: new Set<Waiter>(), checks: [] };
    const opened: Opened = this.#keep(key, {
      type: "module",
      file,
      module,
      phase: "opened",
      ...fields,
    });
    try {
      setTargets(opened, this.#find(module.parts.links, file, "import"));
    } catch (error) {
      opened.failure = { error };
      throw error;
    }
    return opened;
  }

  #keep<Kept extends Target>(key: string, target: Kept): Kept {
    this.#targets.set(key, target);
    return target;
  }

  /** Decides who runs a user's JavaScript. */
  async #decided(target: Target, waiter: Waiter | undefined): Promise<Target> {
    if (target.type === "script")
      await this.#natives?.takeRequired(target.file, waiter !== undefined && "module" in waiter);
    if (target.type === "undecided" && !this.#isCycle(target, waiter))
      await this.#natives!.take(target.file);
    return this.#settled(target);
  }

  /** Gives the loader a file that has not been handed to Node.js by now. */
  #settled(target: Target): Target {
    return target.type === "undecided" ? this.#open(target.file, target.query) : target;
  }

  /** The modules for which an import of `target` waits. */
  #waitersOf(target: Target): readonly Waiter[] {
    if (target.type === "module") return [target];
    return target.file === undefined ? [] : (this.#natives?.waitersIn(target.file) ?? []);
  }

  #isCycle(target: Target, waiter: Waiter | undefined): boolean {
    return waiter !== undefined && this.#waitersOf(target).some((each) => waitsFor(each, waiter));
  }

  /** @param waiter the module that waits for the import, if it may be part of a cycle */
  async #import(
    target: Target,
    importer: string,
    waiter?: Waiter,
  ): Promise<ProjectModule | Exports> {
    if (target.type === "foreign") {
      const { id, type } = target.request;
      return importFrom(importer, id, type).catch((error: unknown) => {
        throw this.#explained(error, id, importer, "import");
      });
    }
    const awaited = this.#waitersOf(target);
    for (const each of awaited) waiter?.awaited.add(each);
    try {
      if (target.type === "native" && /^data:|\.m?[jt]s$/.test(target.file))
        return await this.#importNatively(target.file, target.query ?? "", importer, waiter);
      if (target.type === "module") {
        if (target.phase === "opened") target.running = this.#run(target);
        await target.running;
      }
    } finally {
      for (const each of awaited) waiter?.awaited.delete(each);
    }
    return this.#importSync(target, importer);
  }

  /** Adds advice if Node.js does not find an import either. */
  #explained(error: unknown, id: string, importer: string, kind: ImportKind): unknown {
    const { code = "" } = Object(error) as NodeJS.ErrnoException;
    const isFound = this.#compiler.resolver.fileOf(id, importer, kind) !== undefined;
    return code.endsWith("MODULE_NOT_FOUND") && !isFound
      ? this.#notFound(id, importer, kind)
      : error;
  }

  async #importNatively(
    file: string,
    query: string,
    importer: string,
    waiter?: Waiter,
  ): Promise<ProjectModule | Exports> {
    const url = file.startsWith("data:") ? file : pathToFileURL(file).href + query;
    try {
      const namespace = (await import(url)) as Exports;
      const script = nativeRequire.cache[file];
      const isScript = script !== undefined && script.exports === namespace["default"];
      return isScript ? namespaceOf(script.exports, file, importer) : namespace;
    } catch (error) {
      if (url === file || this.#natives?.has(file) === true || (await linksNatively(url)))
        throw error;
      // The package is written for bundlers.
      return this.#import(this.#open(file), importer, waiter);
    }
  }

  /** Runs a module after its imports. A failure is recorded, and thrown to every importer. */
  async #run(opened: Opened): Promise<void> {
    opened.phase = "running";
    try {
      const decided: Target[] = [];
      for (const target of opened.targets) decided.push(await this.#decided(target, opened));
      setTargets(opened, decided);
      for (const [at, target] of decided.entries()) {
        let source: ProjectModule | Exports;
        if (!this.#isCycle(target, opened))
          source = await this.#import(target, opened.file, opened);
        else if (target.type === "native") source = await this.#natives!.exportsSoFar(target.file);
        else source = this.#importSync(target, opened.file);
        this.#link(opened, opened.module.parts.links[at]!, target, source);
      }
      const result = opened.module.run();
      if (opened.module.awaits) await result;
      end(opened);
    } catch (error) {
      opened.failure = { error };
    }
  }

  #runSync(opened: Opened): void {
    const { file, module } = opened;
    if (module.awaits) throw new Error(`${file} awaits, so require() cannot load it`);
    opened.phase = "running";
    try {
      setTargets(
        opened,
        opened.targets.map((target) => this.#settled(target)),
      );
      for (const [at, target] of opened.targets.entries())
        this.#link(opened, module.parts.links[at]!, target, this.#importSync(target, file));
      module.run();
      end(opened);
    } catch (error) {
      opened.failure = { error };
    }
  }

  #importSync(target: Target, importer: string): ProjectModule | Exports {
    if (target.type === "given") return target.exports;
    const exported = this.#require(target, importer);
    if (target.type === "module" && target.module.script === undefined) return target.module;
    return namespaceOf(exported, target.file, importer);
  }

  #require(target: Target, importer: string): unknown {
    switch (target.type) {
      case "given":
        return target.exports;
      case "native":
        return nativeRequire(target.file);
      case "foreign":
        try {
          return requireFrom(importer)(target.file);
        } catch (error) {
          throw this.#explained(error, target.file, importer, "require");
        }
      case "undecided":
        return this.#require(this.#settled(target), importer);
      case "script":
        return requireScript(target.file, target.code, importer, () =>
          this.#importerOf(target.file),
        );
      case "module":
        if (target.phase === "opened") this.#runSync(target);
        if (target.failure) throw target.failure.error;
        return target.module.script ? target.module.script.exports : target.module.namespace;
    }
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
      if (!mayPassOnType(module, link, local, this.#compiler.resolver))
        throw new SyntaxError(`${file}: "${link.id}" has no export "${link.names.get(local)!}"`);
      module.dropExportsOf(local);
    }
  }
}

/** Also binds the imports from other opened modules, whose functions a cycle may call early. */
function setTargets(opened: Opened, targets: readonly Target[]): void {
  const { module } = opened;
  for (const [at, target] of targets.entries())
    if (target.type === "module" && target !== opened.targets[at])
      module.bind(module.parts.links[at]!, target.module);
  opened.targets = targets;
}

function end(opened: Opened): void {
  opened.phase = "ended";
  for (const check of opened.checks.splice(0)) check();
}

function waitsFor(waiter: Waiter, awaited: Waiter): boolean {
  const reached = new Set([waiter]);
  for (const each of reached) for (const next of each.awaited) reached.add(next);
  return reached.has(awaited);
}
