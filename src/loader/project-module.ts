/**
 * One compiled ES module, run as a function. Node.js could not run it as a module: it forgets none,
 * and before version 22.15 lets only another thread supply their code.
 */
import { Module } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { esbuild } from "./load-esbuild.ts";
import { importName, linksOf, type Link } from "./module-links.ts";
import type { CompiledFile } from "./project-compiler.ts";
import { needsCompiler } from "./project-files.ts";
import { requireFrom } from "../platform/node/require-from.ts";

export type Exports = Readonly<Record<string, unknown>>;
type Getter = () => unknown;

/** How a running file reaches other files. */
export interface Importer {
  readonly require: (id: string) => unknown;
  readonly import: (id: unknown) => Promise<Exports>;
  readonly resolve: (id: string) => string;
  /** Finds a file for `require.resolve`, which by itself knows neither TypeScript nor `paths`. */
  readonly findSource: (id: string) => string | undefined;
}

type Steps = Generator<void, void> | AsyncGenerator<void, void>;
type Factory = (imported: object, publish: (getters: Record<string, Getter>) => void) => Steps;

export class ProjectModule {
  readonly file: string;
  readonly links: readonly Link[];
  /** The module's exports. Its functions can be called before it runs, as in a cycle of imports. */
  readonly namespace: Exports = Object.defineProperty({}, "__esModule", { value: true });
  readonly awaits: boolean;
  /** The CommonJS module of a file that assigns `module.exports` instead of exporting. */
  readonly script: Module | undefined;
  readonly #exports: ReadonlyMap<string, string>;
  /** The imported values, by their local names. */
  readonly #imported = {};
  /** The modules that have `export *` from this one. */
  readonly #heirs = new Set<ProjectModule>();
  readonly #steps: Steps;

  /** Prepares a module, and runs none of its code. */
  constructor(file: string, { code, format }: CompiledFile, importer: Importer) {
    const { links, exports, body } = linksOf(code);
    this.file = file;
    this.links = links;
    this.#exports = exports;
    const { text, awaits } = factoryOf(
      body,
      links,
      exports,
      format === "module" && !needsCompiler(file),
    );
    this.awaits = awaits;
    const script = scriptOf(file, importer);
    this.script = format === "mixed" ? script : undefined;
    this.#steps = (runScript(script, text) as Factory).call(
      undefined,
      this.#imported,
      (getters) => {
        for (const [name, get] of Object.entries(getters)) this.#export(name, get);
      },
    );
    void this.#steps.next();
  }

  /** Runs the module's code, once its imports have run. Returns a promise if the module awaits. */
  run(): unknown {
    return this.#steps.next();
  }

  /** Gives the names of an import their values, and returns those that `source` lacks. */
  bind({ names, isExportAll }: Link, source: ProjectModule | Exports): readonly string[] {
    const namespace = source instanceof ProjectModule ? source.namespace : source;
    for (const [local, name] of names) {
      const get = name === "*" ? () => namespace : getterOf(namespace, name);
      Object.defineProperty(this.#imported, local, { get, configurable: true });
    }
    if (isExportAll) {
      if (source instanceof ProjectModule) source.#heirs.add(this);
      for (const name of Object.keys(namespace))
        if (name !== "default") this.#export(name, getterOf(namespace, name));
    }
    return [...names]
      .filter(([, name]) => name !== "*" && !(name in namespace))
      .map(([local]) => local);
  }

  /** Removes the re-exports of an import that is only a type, and returns whether there were any. */
  dropExportsOf(local: string): boolean {
    const names = [...this.#exports].filter(([, each]) => each === local);
    for (const [name] of names) Reflect.deleteProperty(this.namespace, name);
    return names.length > 0;
  }

  #export(name: string, get: Getter): void {
    if (Object.hasOwn(this.namespace, name)) return;
    Object.defineProperty(this.namespace, name, { get, enumerable: true, configurable: true });
    if (name !== "default") for (const heir of this.#heirs) heir.#export(name, get);
  }
}

/** Makes the CommonJS module in which a file runs. Node.js applies source maps to such modules. */
export function scriptOf(file: string, importer: Importer): Module {
  const script = Object.assign(new Module(file), { filename: file, require: importer.require });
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
  return Object.assign(script, { paths, latticework: { meta, import: importer.import, widen } });
}

/** Runs CommonJS code whose `import()` has been replaced by `linksOf`. */
export function runScript(script: Module, code: string): unknown {
  const load = `function ${importName}(id) { return module.latticework.import(id); }`;
  // This method is how every loader of CommonJS runs code, but it has no declared type.
  const { _compile: compile } = script as unknown as Record<
    "_compile",
    (...words: string[]) => unknown
  >;
  return compile.call(script, `${code}\n${load}`, script.filename, "commonjs");
}

/**
 * Turns the body of a module into a generator, whose first step publishes the exports and whose
 * second runs the code. Each imported name becomes a property, so it follows its variable.
 */
function factoryOf(
  body: string,
  links: readonly Link[],
  exports: ReadonlyMap<string, string>,
  isJavaScript: boolean,
): { readonly text: string; readonly awaits: boolean } {
  const getters = [...exports].map(([name, local]) => `[${JSON.stringify(name)}]: () => ${local}`);
  const source = `${body.replace(/^#!/, "//")}\nfunction $getters() { return { ${getters.join()} }; }`;
  const locals = links.flatMap(({ names }) => [...names.keys()]);
  const define = Object.fromEntries(locals.map((local) => [local, `$imported.${local}`]));
  // JavaScript that asks for the names of CommonJS gets the answer of Node.js.
  const asked = isJavaScript
    ? body.match(/(?<=typeof )(?:__dirname|__filename|require|module|exports)\b/g)
    : null;
  for (const name of asked ?? []) define[name] ??= "undefined";
  const transform = (awaits: boolean): { text: string; awaits: boolean } => {
    const prologue = "const $meta = module.latticework.meta; module.latticework.widen(require);";
    const head = `return ${awaits ? "async " : ""}function* ($imported, $publish) {`;
    const { code } = esbuild().transformSync(source, {
      define: { ...define, "import.meta": "$meta" },
      supported: { "top-level-await": awaits },
      banner: `"use strict"; ${prologue} ${head} $publish($getters()); yield;`,
      footer: "};",
      sourcemap: "inline",
      sourcesContent: false,
      logLevel: "silent",
    });
    return { text: code, awaits };
  };
  try {
    return transform(false);
  } catch {
    return transform(true);
  }
}

function getterOf(namespace: Exports, name: string): Getter {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- the getters of namespaces use no `this`
  return Object.getOwnPropertyDescriptor(namespace, name)?.get ?? (() => namespace[name]);
}
