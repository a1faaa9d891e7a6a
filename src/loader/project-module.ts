/**
 * One compiled ES module, run as a function. Node.js could not run it as a module: it forgets none,
 * and before version 22.15 lets only another thread supply their code.
 */
import { Module } from "node:module";
import { types } from "node:util";
import { runScript, scriptOf, type Exports, type Importer } from "./commonjs-files.ts";
import { esbuild } from "./load-esbuild.ts";
import { linksOf, type Link, type ModuleLinks } from "./module-links.ts";
import type { CompiledFile } from "./project-compiler.ts";
import { declaredFormat, needsCompiler } from "./project-files.ts";

type Getter = () => unknown;

type Steps = Generator<void, void> | AsyncGenerator<void, void>;
type Factory = (imported: object, publish: (getters: Record<string, Getter>) => void) => Steps;

export class ProjectModule {
  readonly file: string;
  readonly parts: ModuleLinks;
  /** The module's exports. Its functions can be called before it runs, as in a cycle of imports. */
  readonly namespace: Exports = Object.defineProperty({}, "__esModule", { value: true });
  readonly awaits: boolean;
  /** The CommonJS module of a file that assigns `module.exports` instead of exporting. */
  readonly script: Module | undefined;
  /** The imported values, by their local names. */
  readonly #imported = {};
  /** The modules that have `export *` from this one. */
  readonly #heirs = new Set<ProjectModule>();
  readonly #steps: Steps;

  /** Prepares a module, and runs none of its code. */
  constructor(file: string, { code, format }: CompiledFile, importer: Importer) {
    this.file = file;
    this.parts = linksOf(code);
    const { text, awaits } = factoryOf(file, this.parts, format);
    this.awaits = awaits;
    const script = scriptOf(new Module(file), importer);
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
      for (const name of namesOf(namespace))
        if (name !== "default") this.#export(name, getterOf(namespace, name));
    }
    return [...names]
      .filter(([, name]) => name !== "*" && !(name in namespace))
      .map(([local]) => local);
  }

  /** Removes the re-exports of an import that is only a type. */
  dropExportsOf(local: string): void {
    for (const [name, each] of this.parts.exports)
      if (each === local) Reflect.deleteProperty(this.namespace, name);
  }

  #export(name: string, get: Getter): void {
    if (Object.hasOwn(this.namespace, name)) return;
    Object.defineProperty(this.namespace, name, { get, enumerable: true, configurable: true });
    if (name !== "default") for (const heir of this.#heirs) heir.#export(name, get);
  }
}

/**
 * Turns the body of a module into a generator, whose first step publishes the exports and whose
 * second runs the code. Each imported name becomes a property, so it follows its variable.
 */
function factoryOf(
  file: string,
  { body, links, exports }: ModuleLinks,
  format: CompiledFile["format"],
): { readonly text: string; readonly awaits: boolean } {
  const isJavaScript = format === "module" && !needsCompiler(file);
  // In what `tsc` compiles to CommonJS, a cycle sees `undefined` for an export that has no value yet.
  const isLenient = needsCompiler(file) && declaredFormat(file) !== "module";
  const getters = [...exports].map(
    ([name, local]) =>
      `[${JSON.stringify(name)}]: () => ${isLenient ? `{ try { return ${local}; } catch {} }` : local}`,
  );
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

function namesOf(namespace: Exports): readonly string[] {
  const isNative = types.isModuleNamespaceObject(namespace);
  return isNative ? Object.getOwnPropertyNames(namespace) : Object.keys(namespace);
}

function getterOf(namespace: Exports, name: string): Getter {
  // A namespace of Node.js throws if it is asked about an export that has no value yet.
  if (types.isModuleNamespaceObject(namespace)) return () => namespace[name];
  // eslint-disable-next-line @typescript-eslint/unbound-method -- the getters of namespaces use no `this`
  return Object.getOwnPropertyDescriptor(namespace, name)?.get ?? (() => namespace[name]);
}
