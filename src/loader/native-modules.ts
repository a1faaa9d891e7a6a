/**
 * Hands a user's ES modules to Node.js, in a project of which other parts may need the compiler. A module
 * qualifies with all that it imports statically. What it imports later cannot be known, so its
 * `import()` asks the loader, as does the `require` of the CommonJS files below it.
 */
import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { pathToFileURL } from "node:url";
import { freeNames } from "./code-names.ts";
import { adoptScript, type Exports, type Importer } from "./commonjs-files.ts";
import { importName, isModuleSyntax, lexed, withImportName } from "./module-links.ts";
import { dataUrlOf, linksNatively, requiredBy } from "./plain-javascript.ts";
import {
  declaredFormat,
  isJavaScript,
  isLatticework,
  isOwn,
  isPath,
  needsCompiler,
  serverOnly,
} from "./project-files.ts";
import type { ProjectResolver } from "./project-resolver.ts";
import { replaceSources } from "./replace-sources.ts";

/** What Node.js has done with the user's files in this process. */
export interface NativeFiles {
  /** The files that are left to Node.js, and that the loader must not run again. */
  readonly native: Set<string>;
  /** The files that Node.js has read, so that their `import()` can no longer be redirected. */
  readonly read: ReadonlySet<string>;
}

/** A module that may wait for others. A cycle of imports is recognized by these. */
export interface Waiter {
  readonly awaited: Set<Waiter>;
}

/** What this class needs of the loader. */
export interface Loader {
  readonly resolver: ProjectResolver;
  /** Whether the loader has made a module of a file, which Node.js must then not run again. */
  readonly hasOpened: (file: string) => boolean;
  readonly importerOf: (file: string, waiter?: Waiter) => Importer;
}

/** A JavaScript file that, by itself, needs no compiler. */
interface PlainFile {
  readonly isModule: boolean;
  /** The user's JavaScript files that it imports statically. */
  readonly imports: readonly string[];
  /** Whether it imports names from CommonJS, which keep their first values under Node.js. */
  readonly copiesValues?: boolean;
  /** The text of an ES module that calls `import()`. */
  readonly lazySource?: string | undefined;
}

/** Redirected modules find their loader in a global map of this name. */
const registryName = "latticework: importers";
const commonJsNames = ["require", "module", "exports", "__dirname", "__filename"];

export class NativeModules {
  readonly #files: NativeFiles;
  readonly #loader: Loader;
  readonly #plain = new Map<string, PlainFile | undefined>();
  readonly #redirected = new Set<string>();
  /** The redirected modules that have not run to their end, by file. */
  readonly #unfinished = new Map<string, Waiter>();
  /** The CommonJS files that `takeRequired` has seen. */
  readonly #scripts = new Set<string>();

  constructor(files: NativeFiles, loader: Loader) {
    this.#files = files;
    this.#loader = loader;
  }

  has(file: string): boolean {
    return this.#files.native.has(file);
  }

  /**
   * Whether a file is an ES module that `take` may be able to hand over.
   * @param isBelowLoader whether a module of the loader imports it. Node.js could not run such a
   *   program, and in the loader's, a name from CommonJS follows later assignments.
   */
  mayTake(file: string, isBelowLoader = false): boolean {
    if (this.has(file) || !isJavaScript(file) || this.#plainOf(file)?.isModule !== true)
      return false;
    const isFit = (each: string): boolean =>
      !isBelowLoader || this.#plainOf(each)!.copiesValues !== true;
    return this.#graphOf(file)?.every(isFit) === true;
  }

  /** Leaves an ES module to Node.js from now on, if Node.js can link it. Runs no code. */
  async take(file: string): Promise<boolean> {
    if (this.has(file)) return true;
    if (!this.mayTake(file)) return false;
    this.#redirect(this.#graphOf(file)!);
    // The loader may open one of the files meanwhile.
    const graph = (await linksNatively(pathToFileURL(file).href)) && this.#graphOf(file);
    if (!graph) return false;
    const scripts = graph.filter((each) => !this.#plainOf(each)!.isModule);
    for (const each of graph) if (!scripts.includes(each)) this.#files.native.add(each);
    for (const each of scripts) adoptScript(each, this.#loader.importerOf(each));
    for (const each of scripts) await this.takeRequired(each);
    return true;
  }

  /** Hands over the ES modules that a CommonJS file requires, because `require` cannot wait for `take`. */
  async takeRequired(script: string, isBelowLoader = false): Promise<void> {
    if (!isJavaScript(script) || this.#scripts.has(script)) return;
    this.#scripts.add(script);
    const ids = requiredBy(readFileSync(script, "utf8")).flatMap((id) =>
      id && isPath(id) ? id : [],
    );
    for (const { file } of this.#loader.resolver.resolve(ids, script, "require")) {
      if (file === undefined || !isOwn(file) || !isJavaScript(file)) continue;
      if (this.#plainOf(file)?.isModule === false) await this.takeRequired(file, isBelowLoader);
      else if (this.mayTake(file, isBelowLoader)) await this.take(file);
    }
  }

  /** The modules that must end before `file` can, and that may be waiting for an `import()`. */
  waitersIn(file: string): readonly Waiter[] {
    if (this.#unfinished.size === 0) return [];
    const files = new Set([file]);
    for (const each of files)
      for (const next of this.#plain.get(each)?.imports ?? []) files.add(next);
    return [...files].flatMap((each) => this.#unfinished.get(each) ?? []);
  }

  /**
   * The exports of a module that has not ended, for a cycle in which waiting for it would never end.
   * Only a module that imports it can see them, so one that runs earlier fetches them from there.
   */
  async exportsSoFar(file: string): Promise<Exports> {
    const url = JSON.stringify(pathToFileURL(file).href);
    const mark = `// ${url}`;
    const first = dataUrlOf(mark);
    const holder = dataUrlOf(
      `import ${JSON.stringify(first)}; import * as all from ${url}; export function get() { return all; }`,
    );
    replaceSources({
      [first]: [mark, `import { get } from ${JSON.stringify(holder)}; throw [get()];`],
    });
    const thrown: unknown = await import(holder).catch((error: unknown) => error);
    if (!Array.isArray(thrown)) throw thrown;
    return thrown[0] as Exports;
  }

  /** The files that Node.js would newly run for `file`, or `undefined` if one needs the loader. */
  #graphOf(file: string): readonly string[] | undefined {
    const files = new Set([file]);
    for (const each of files) {
      const plain = this.#plainOf(each);
      if (plain === undefined || this.#loader.hasOpened(each)) return undefined;
      const isTooLate = this.#files.read.has(each) && !this.#redirected.has(each);
      if (plain.lazySource !== undefined && isTooLate) return undefined;
      for (const next of plain.imports) if (!this.has(next)) files.add(next);
    }
    return [...files];
  }

  #plainOf(file: string): PlainFile | undefined {
    if (!this.#plain.has(file)) this.#plain.set(file, plainFileOf(file, this.#loader.resolver));
    return this.#plain.get(file);
  }

  /** Makes the `import()` of these files ask the loader, once Node.js reads them. */
  #redirect(files: readonly string[]): void {
    const lazy = files.filter(
      (file) => this.#plainOf(file)!.lazySource !== undefined && !this.#redirected.has(file),
    );
    if (lazy.length === 0) return;
    const global = globalThis as Record<symbol, Map<string, object> | undefined>;
    const registry = (global[Symbol.for(registryName)] ??= new Map());
    const replacements = lazy.map((file) => {
      const waiter = { awaited: new Set<Waiter>() };
      this.#redirected.add(file);
      this.#unfinished.set(file, waiter);
      const end = (): boolean => this.#unfinished.delete(file);
      registry.set(file, { import: this.#loader.importerOf(file, waiter).import, end });
      const source = this.#plainOf(file)!.lazySource!;
      const own = `globalThis[Symbol.for("${registryName}")].get(${JSON.stringify(file)})`;
      const load = `function ${importName}(id, options) { return ${own}.import(id, options); }`;
      const after = `${withImportName(source)}\n;${own}.end(); ${load}`;
      return [pathToFileURL(file).href, [source, after]] as const;
    });
    replaceSources(Object.fromEntries(replacements));
  }
}

/** Returns `undefined` if Node.js cannot run a file, or would give it other values than the loader. */
function plainFileOf(file: string, resolver: ProjectResolver): PlainFile | undefined {
  const source = readFileSync(file, "utf8");
  const parsed = lexed(source);
  if (parsed === undefined) return undefined;
  const format = declaredFormat(file);
  if (format !== "module" && !isModuleSyntax(parsed)) return { isModule: false, imports: [] };
  if (format === "commonjs" || needsLoaderNames(source)) return undefined;
  const all = parsed[0].filter(({ n: id = "" }) => !isBuiltin(id) && !isLatticework(id));
  const statics = all.filter(({ d }) => d === -1);
  const ids = statics.map(({ n: id }) => id!);
  if (ids.includes(serverOnly)) return undefined;
  // An import that leads nowhere may be one for the user's own hooks, so Node.js judges it.
  const targets = resolver.resolve(ids, file, "import").map((each) => each.file ?? "");
  const clauses = statics
    .filter((_, at) => isCommonJs(targets[at]!))
    .map(({ ss: start, s: end }) => source.slice(start, end));
  if (targets.some(needsCompiler) || clauses.some((clause) => dependsOnLoader(clause, format)))
    return undefined;
  const copiesValues = clauses.some((clause) => clause.includes("{"));
  const imports = targets.filter((target) => isOwn(target) && isJavaScript(target));
  return {
    isModule: true,
    imports,
    copiesValues,
    lazySource: all.some(({ d }) => d >= 0) ? source : undefined,
  };
}

/** Whether an ES module uses a name that only the loader gives it, and does not test for one. */
function needsLoaderNames(source: string): boolean {
  const isTested = (name: string): boolean => source.includes(`typeof ${name}`);
  const testsFormat = ["module", "exports"].some(isTested);
  const names = commonJsNames.filter(
    (name) => !isTested(name) && !(testsFormat && !name.startsWith("__")),
  );
  return takesEnv(source) || freeNames(source, [...names, "import.meta.env"]).length > 0;
}

/** Whether a module reads `import.meta.env` without spelling it so, as by `const { env } = import.meta`. */
function takesEnv(source: string): boolean {
  if (/\bimport\.meta\[(["'`])env\1\]/.test(source)) return true;
  const pattern = /^\s*\{[^;]*?\}\s*=\s*import\.meta\b(?![.[])/;
  const declarations = source.split(/\b(?:const|let|var)\b/);
  return declarations.some((each) => /\benv\b/.test(pattern.exec(each)?.[0] ?? ""));
}

/**
 * Whether an import from CommonJS may get other values from Node.js: a namespace lacks the names that
 * Node.js cannot detect, and outside a declared ES module the default import differs.
 */
function dependsOnLoader(clause: string, format: string | undefined): boolean {
  return (
    clause.includes("*") || (format === undefined && /^import\s+[^\s{"']|\bdefault\b/.test(clause))
  );
}

/** What `isCommonJs` has found, by file. Many modules import the same large package. */
const commonJsFiles = new Map<string, boolean>();

function isCommonJs(file: string): boolean {
  if (!isJavaScript(file) || declaredFormat(file) === "module") return false;
  if (!commonJsFiles.has(file)) {
    const parsed = lexed(readFileSync(file, "utf8"));
    commonJsFiles.set(file, parsed === undefined || !isModuleSyntax(parsed));
  }
  return commonJsFiles.get(file)!;
}
