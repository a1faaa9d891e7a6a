/** Makes a bundle contain the code that `dev` and `start` run, and refuse what they refuse. */
import { readFileSync } from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import path from "node:path";
import type { Location, OnResolveArgs, OnResolveResult, Plugin } from "esbuild";
import { linksOf } from "../../loader/module-links.ts";
import { ProjectCompiler } from "../../loader/project-compiler.ts";
import { isOwn, manifestTextOf, needsCompiler, serverOnly } from "../../loader/project-files.ts";
import { mayPassOnType } from "../../loader/type-exports.ts";

/** The text of a file as the bundler gets it. */
export interface Source {
  readonly contents: string;
  readonly loader: "ts" | "default";
}

/** A call of this name marks an imported value, until `withImportChecks` replaces it. */
const needs = "latticeworkNeeds";

/** Matches the attributes of an import that do not change its value, of which the bundler refuses some. */
const idleAttributes =
  /^((?:import|export|\}) .*") (?:with|assert) \{(?! type: "(?:text|bytes)").*\};$/gm;

export class ProjectFiles {
  readonly #compiler: ProjectCompiler;
  readonly #sources = new Map<string, Source>();

  constructor(warn: (warning: string) => void) {
    this.#compiler = new ProjectCompiler(warn);
  }

  readonly plugin: Plugin = {
    name: "project",
    setup: (build) => {
      build.onResolve({ filter: /./, namespace: "file" }, (request) => this.#resolve(request));
      build.onLoad({ filter: /./, namespace: "empty" }, () => ({ contents: "" }));
      build.onLoad(
        { filter: /\.[cm]?[jt]sx?$/, namespace: "file" },
        ({ path: file, with: { type } }) =>
          isCompiled(file) && type === undefined ? this.sourceOf(file) : undefined,
      );
    },
  };

  sourceOf(file: string): Source {
    const source = this.#sources.get(file) ?? this.#read(file);
    this.#sources.set(file, source);
    return source;
  }

  /** The file and line of a message of the bundler, as the user wrote them. */
  placeOf({ file, line, column }: Location): string {
    const source = this.#sources.get(path.resolve(file));
    if (source?.loader !== "ts") return `${file}:${line}`;
    const [, base64 = ""] = /^\/\/# sourceMappingURL=.*,(.*)$/m.exec(source.contents)!;
    const map = JSON.parse(Buffer.from(base64, "base64").toString()) as SourceMapPayload;
    const entry = new SourceMap(map).findEntry(line - 1, column);
    const isMapped = "originalLine" in entry && entry.generatedLine === line - 1;
    return isMapped ? `${file}:${entry.originalLine + 1}` : file;
  }

  /** Finds a file as the other commands do, where the bundler would not. */
  #resolve({ path: id, importer, kind }: OnResolveArgs): OnResolveResult | undefined {
    if (id === serverOnly) return { path: id, namespace: "empty" };
    if (!path.isAbsolute(importer) || !isCompiled(importer)) return undefined;
    const form = kind.startsWith("require") ? "require" : "import";
    const { file, bundled } = this.#compiler.resolver.resolve([id], importer, form)[0]!;
    if (file === undefined) return undefined;
    // The bundler would believe "sideEffects", and drop files that the other commands run.
    const mayBeDropped = isOwn(file) && manifestTextOf(file).includes('"sideEffects"');
    const suffix = /(?<=\.\w+)\?.*/.exec(id)?.[0] ?? "";
    return file !== bundled || mayBeDropped ? { path: file, suffix } : undefined;
  }

  #read(file: string): Source {
    const compiled = isCompiled(file) ? this.#compiler.compile(file) : undefined;
    const checks =
      compiled === undefined || compiled.format === "commonjs"
        ? ""
        : this.#checksOf(file, compiled.code);
    // The loader of TypeScript tolerates the re-export of a type.
    if (compiled !== undefined && needsCompiler(file))
      return { contents: compiled.code.replace(idleAttributes, "$1;") + checks, loader: "ts" };
    return { contents: readFileSync(file, "utf8") + checks, loader: "default" };
  }

  /**
   * Code that uses each imported value under a new name. The bundler takes a missing re-export for a
   * type, but refuses a missing value that is used.
   */
  #checksOf(file: string, code: string): string {
    const parts = linksOf(code);
    const links = parts.links.filter(({ type }) => type !== "text" && type !== "bytes");
    const { resolver } = this.#compiler;
    // One request for all imports saves one for each.
    resolver.resolve(
      links.map(({ id }) => id),
      file,
      "import",
    );
    const checks = links.flatMap((link) =>
      [...link.names].map(([local, name]) => {
        const { id } = link;
        if (name === "*" || mayPassOnType({ file, parts }, link, local, resolver)) return "";
        const problem = `${path.relative(".", file)}: "${id}" has no export "${name}"`;
        const statement = `import { ${JSON.stringify(name)} as $${local}$ } from ${JSON.stringify(id)};`;
        return `\n${statement} ${needs}($${local}$, ${JSON.stringify(problem)});`;
      }),
    );
    // In a module that is imported lazily, the bundler does not wait for the source of an `export *`.
    const stars = links.filter(({ isExportAll }) => isExportAll);
    return [...checks, ...stars.map(({ id }) => `\nimport ${JSON.stringify(id)};`)].join("");
  }
}

function isCompiled(file: string): boolean {
  return isOwn(file) || needsCompiler(file);
}

/**
 * Replaces the marks of imported values in a bundle. The bundler has checked those of ES modules. The
 * others have become properties, which the node checks as it loads the bundle.
 */
export function withImportChecks(output: string): string {
  const mark = new RegExp(String.raw`${needs}\((.*?), (["'\x60].* has no export .*)\);$`, "gm");
  return output.replace(mark, (_, value: string, problem: string) => {
    const refusal = `throw new SyntaxError(${problem});`;
    if (value === "void 0") return refusal;
    const [, owner, name] = /^([\w$]+)\.([\w$]+)$/.exec(value) ?? [];
    return owner === undefined ? "" : `if (${owner} && !("${name!}" in ${owner})) ${refusal}`;
  });
}
