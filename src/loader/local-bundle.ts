/**
 * Builds the bundle for `dev`, `start` and `ctx.compute`. Unlike a deployed one, it runs where its files
 * are: it leaves packages out, and each file keeps its own `import.meta`, `import()` and `require`.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import type * as Esbuild from "esbuild";
import { bundleOptions, cyclesPrelude, outputOf, problemsOf, type Built } from "./bundle.ts";
import { hasRenamed } from "./code-names.ts";
import { checkedSource, type Source } from "./import-checks.ts";
import { esbuild } from "./load-esbuild.ts";
import { importName, isModuleSyntax, lexed, withImportName } from "./module-links.ts";
import type { ProjectCompiler } from "./project-compiler.ts";
import { importsLikeNode, isAsset, needsCompiler, withoutQuery } from "./project-files.ts";
import type { ImportKind } from "./project-resolver.ts";

/** An import as it is written. */
export interface Import {
  readonly id: string;
  readonly importer: string;
  /** Is set if the file is imported as data instead of being run. */
  readonly type?: "text" | "bytes" | undefined;
}

/** What an import stands for. Outside the bundle, CommonJS is `required` and an ES module `imported`. */
export type Target =
  | { readonly way: "bundled" | "required"; readonly key: string }
  | { readonly way: "imported"; readonly key: string; readonly hasDefault: boolean };

/** What the bundler asks of the loader. */
export interface Project {
  readonly compiler: ProjectCompiler;
  /** @throws Error if there is no such module, unless Node.js may still find one */
  find(request: Import, kind: ImportKind | "lazy"): Promise<Target>;
  /** Whether a `require` leads to a file that only a new bundle can run. */
  mustBundle(id: string, importer: string): boolean;
  /** Notes a file that the program depends on. */
  addSource(file: string): void;
}

export interface LocalBundle {
  /** The path under which the code runs. No file has it. */
  readonly name: string;
  /** CommonJS, which `bundled-files.ts` runs. */
  readonly code: string;
  /** The bundled files, in the order in which the code hands them over after its entry. */
  readonly keys: readonly string[];
  /** The files, by their names in `latticeworkFiles`. */
  readonly scopes: ReadonlyMap<string, string>;
}

export const notFoundCode = "ERR_MODULE_NOT_FOUND";

/** Matches the name of a file of code. */
const sourceName = /(?<!\.d)\.[cm]?[jt]sx?$/;

/** Gives each bundle a name of its own, under which Node.js keeps its source map. */
let bundleCount = 0;

/**
 * Bundles what an import needs. A first build shows which files that is, and how they are used.
 * @throws Error that names the lines that cannot be bundled
 */
export async function localBundle(request: Import, project: Project): Promise<LocalBundle> {
  bundleCount += 1;
  const name = `${request.importer}.bundle-${bundleCount}.js`;
  const bundler = new LocalBundler(request, project, name);
  const first = await bundler.build([]);
  refuseMissing(first);
  bundler.keepNames(first);
  bundler.allowAwait(first);
  const files = Object.entries(first.metafile.inputs)
    .map(([input, { format }]) => ({ key: path.resolve(input), isModule: format === "esm" }))
    .filter(({ key }) => bundler.sources.has(withoutQuery(key)));
  const { code, mapComment } = outputOf(await bundler.build(files));
  const handing = code
    // Instead of importing each ES module, the bundle hands over its function and its exports.
    .replace(/^(latticeworkHost\.add\().*?(init_[\w$]+)\(\).* ([\w$]+)\)+;$/gm, "$1$2, $3);")
    // esbuild names that function after its file, which would then stand twice in a stack frame.
    .replace(/^(var \S+ = __(?:esm|commonJS)\d*\(\{\n {2}(?:async )?)".*"\(/gm, '$1""(');
  return {
    name,
    code: handing + mapComment,
    keys: files.map(({ key }) => key),
    scopes: bundler.scopes,
  };
}

/**
 * Refuses a missing module that is sure to be imported. One that only a `require` leads to fails when
 * it runs, which may be never.
 */
function refuseMissing({ metafile: { inputs } }: Built): void {
  const imported = new Set(inputs["<stdin>"]!.imports.map((each) => each.path));
  const problems: string[] = [];
  for (const input of imported) {
    if (input.startsWith("missing:"))
      problems.push(JSON.parse(input.slice("missing:".length)) as string);
    for (const { path: next, kind } of inputs[input]?.imports ?? [])
      if (kind === "import-statement") imported.add(next);
  }
  if (problems.length > 0) throw new Error(problems.join("\n"));
}

export function assetTypeOf({ type }: Readonly<Record<string, string>> = {}): Import["type"] {
  return type === "text" || type === "bytes" ? type : undefined;
}

class LocalBundler {
  /** What esbuild has been given, by file. */
  readonly sources = new Map<string, Source>();
  readonly scopes = new Map<string, string>();
  readonly #missing = new Set<string>();
  readonly #request: Import;
  readonly #project: Project;
  readonly #name: string;
  /** Tells whether a module of the bundle may wait for an ES module outside it. */
  #mayAwait: (input: string) => boolean = () => false;

  constructor(request: Import, project: Project, name: string) {
    this.#request = request;
    this.#project = project;
    this.#name = name;
  }

  /** @param files those that later bundles may use */
  async build(files: readonly { key: string; isModule: boolean }[]): Promise<Built> {
    const added = [{ key: "entry", isModule: true }, ...files].map(
      ({ key, isModule }) =>
        `latticeworkHost.add(${isModule ? "import" : "() => require"}(${JSON.stringify(key)}));`,
    );
    const options = {
      ...bundleOptions,
      absWorkingDir: process.cwd(),
      outfile: this.#name,
      stdin: { contents: added.join("\n") },
      // Otherwise the first build would hide names that clash in the second.
      treeShaking: false,
      banner: {
        js: `"use strict"; return (latticeworkHost, latticeworkFiles) => {\n${cyclesPrelude}`,
      },
      footer: { js: "return { after: latticeworkAfter, importNatively: (id) => import(id) }; };" },
    };
    const hooks = {
      resolve: (request: Esbuild.OnResolveArgs) => this.#resolve(request),
      load: (request: Esbuild.OnLoadArgs) => this.#load(request),
    };
    try {
      return await esbuild().bundle(options, hooks);
    } catch (error) {
      const { errors } = error as Partial<Esbuild.BuildFailure>;
      if (errors === undefined) throw error;
      // A missing module may be the cause of the other problems.
      throw new Error([...this.#missing, ...problemsOf(errors, this.sources)].join("\n"), {
        cause: error,
      });
    }
  }

  /** Compiles again the files in which a build has renamed a class or a function. */
  keepNames({ outputFiles, metafile }: Built): void {
    const { text } = outputFiles.find((each) => each.path.endsWith(".js"))!;
    // esbuild names each file in a comment above its code.
    const heads = [...text.matchAll(/^\/\/ (.+)$/gm)].filter(([, name]) =>
      Object.hasOwn(metafile.inputs, name!),
    );
    for (const [at, head] of heads.entries()) {
      const file = withoutQuery(path.resolve(head[1]!));
      const part = text.slice(head.index, heads[at + 1]?.index);
      const source = this.sources.get(file);
      if (source !== undefined && hasRenamed(source.contents, part))
        this.sources.set(file, this.#sourceOf(file, true));
    }
  }

  /** Lets modules wait for their imports, except below CommonJS, which cannot wait. */
  allowAwait({ metafile: { inputs } }: Built): void {
    const required = new Set(
      Object.entries(inputs).flatMap(([input, { format, imports }]) =>
        imports
          .filter(
            ({ kind }) => kind === "require-call" || (format !== "esm" && input !== "<stdin>"),
          )
          .map((each) => each.path),
      ),
    );
    for (const input of required)
      for (const each of inputs[input]?.imports ?? []) required.add(each.path);
    this.#mayAwait = (input) => !required.has(input);
  }

  async #resolve(request: Esbuild.OnResolveArgs): Promise<Esbuild.OnResolveResult> {
    const { path: id, importer, namespace, kind } = request;
    if (importer === "<stdin>") {
      // The extension tells esbuild how the importer sees CommonJS.
      const name = importsLikeNode(this.#request.importer) ? "import.mjs" : "import.js";
      return id === "entry" ? { namespace: "entry", path: name } : fileAt(id);
    }
    if (namespace.startsWith("imported")) return { namespace: id, path: importer };
    // These are imports of built-in modules, and the files that a style sheet refers to.
    if (kind !== "import-statement" && kind !== "require-call") return { external: true };
    const found =
      namespace === "entry"
        ? this.#project.find(this.#request, "lazy")
        : this.#project.find(
            { id, importer, type: assetTypeOf(request.with) },
            kind === "require-call" ? "require" : "import",
          );
    return found.then(resultFor, (error: unknown) => this.#standInForMissing(error));
  }

  #standInForMissing(error: unknown): Esbuild.OnResolveResult {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== notFoundCode) throw error;
    this.#missing.add(message);
    return { namespace: "missing", path: JSON.stringify(message) };
  }

  #load({
    path: file,
    namespace,
    with: attributes,
  }: Esbuild.OnLoadArgs): Esbuild.OnLoadResult | undefined {
    if (namespace !== "file") return { contents: this.#standIn(namespace, file) };
    if (isAsset(file) || assetTypeOf(attributes) !== undefined) return undefined;
    if (!this.sources.has(file)) this.sources.set(file, this.#sourceOf(file, false));
    return this.sources.get(file);
  }

  /**
   * The code that stands in for a module outside the bundle. An ES module needs three parts: only an
   * ES module can await, and only CommonJS can export names that are unknown to the bundler.
   */
  #standIn(namespace: string, quotedKey: string): string {
    const names = 'import "awaited"; export * from "names";';
    const { type } = this.#request;
    const texts: Record<string, string> = {
      entry: `import * as all from "target" ${type ? `with { type: "${type}" }` : ""}; export { all };`,
      required: `module.exports = latticeworkHost.require(${quotedKey});`,
      missing: `module.exports = {}; throw Object.assign(new Error(${quotedKey}), { code: "${notFoundCode}" });`,
      imported: names,
      "imported-default": `${names} export { default } from "names";`,
      names: `module.exports = latticeworkHost.namespaceOf(${quotedKey});`,
      awaited: this.#mayAwait(`awaited:${quotedKey}`)
        ? `const latticeworkInit = latticeworkHost.initOf(${quotedKey}); await latticeworkInit();`
        : `latticeworkHost.require(${quotedKey});`,
    };
    return texts[namespace]!;
  }

  /** Compiles a file so that it reaches other files through its entry in `latticeworkFiles`. */
  #sourceOf(file: string, keepNames: boolean): Source {
    const { compiler } = this.#project;
    // Nodes compare the texts of functions, so this name must be the same on all of them.
    const place = path.relative(this.#request.importer, file);
    const id = `f${place.replace(/\W|_/g, (sign) => `_${sign.charCodeAt(0).toString(36)}_`)}`;
    const scope = `latticeworkFiles.${id}`;
    this.scopes.set(id, file);
    const define = {
      "import.meta": `${scope}.meta`,
      __dirname: `${scope}.meta.dirname`,
      __filename: `${scope}.meta.filename`,
      require: `${scope}.require`,
      "module.parent": "true",
      ...lackedNames(file),
    };
    const { code, format } = compiler.compile(file, { define, keepNames });
    const followed = this.#withFollowedRequires(code, file, `(0, ${define.require})`);
    const load = `function ${importName}(id, options) { return ${scope}.import(id, options); }`;
    return checkedSource(
      file,
      { code: `${withImportName(followed)}\n${load}`, format },
      compiler.resolver,
    );
  }

  /**
   * Lets the bundler see the calls of `require` that lead to files which only a bundle can run. As
   * under `deploy`, `require("./texts/" + name)` stands for the files in that folder.
   * @param callee what the compiler has made of the name `require`
   */
  #withFollowedRequires(code: string, file: string, callee: string): string {
    const mustBundle = (id: string): boolean => this.#project.mustBundle(id, file);
    const [first, ...calls] = code.split(callee);
    const candidates = calls.flatMap((call) => {
      const [, start, prefix = ""] =
        /^\(["`](\.\.?\/[^"`$]+\/)([^"`$/]*)(?:\$\{|" \+)/.exec(call) ?? [];
      const folder = path.resolve(file, "..", start ?? "");
      if (start === undefined || !existsSync(folder)) return [];
      return readdirSync(folder, { withFileTypes: true })
        .filter(
          (each) =>
            each.name.startsWith(prefix) && (each.isDirectory() || sourceName.test(each.name)),
        )
        .map(({ name }) => start + name);
    });
    const followed = calls.map((call) => {
      const id = /^\("([^"\\]*)"\)/.exec(call)?.[1];
      // The spaces keep the source map right.
      return (id !== undefined && mustBundle(id) ? "require".padEnd(callee.length) : callee) + call;
    });
    const unused = candidates
      .filter(mustBundle)
      .map((id) => `\n() => require(${JSON.stringify(id)});`);
    return [first, ...followed, ...unused].join("");
  }
}

function resultFor(target: Target): Esbuild.OnResolveResult {
  if (target.way === "bundled") return fileAt(target.key);
  const hasDefault = target.way === "imported" && target.hasDefault;
  return {
    namespace: hasDefault ? "imported-default" : target.way,
    path: JSON.stringify(target.key),
  };
}

function fileAt(key: string): Esbuild.OnResolveResult {
  const file = withoutQuery(key);
  return { path: file, suffix: key.slice(file.length) };
}

/** An ES module in JavaScript that tests for the names of CommonJS gets the answer of Node.js. */
function lackedNames(file: string): Record<string, string> {
  const source = needsCompiler(file) ? "" : readFileSync(file, "utf8");
  const asked = source.match(/(?<=typeof )(?:__dirname|__filename|require|module|exports)\b/g);
  const parsed = asked === null ? undefined : lexed(source);
  if (parsed === undefined || !isModuleSyntax(parsed)) return {};
  return Object.fromEntries(asked!.map((name) => [name, "undefined"]));
}
