/** Makes a bundle contain the code that `dev` and `start` run, and refuse what they refuse. */
import { readFileSync } from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import path from "node:path";
import type { Location, Plugin } from "esbuild";
import { linksOf } from "../../loader/module-links.ts";
import { ProjectCompiler, type CompiledFile } from "../../loader/project-compiler.ts";
import {
  isLatticework,
  isOwn,
  needsCompiler,
  serverOnly,
} from "../../loader/project-files.ts";

/** The text of a file as the bundler gets it. */
export interface Source {
  readonly contents: string;
  readonly loader: "ts" | "default";
}

/** A call of this name marks an imported value, until `withImportChecks` replaces it. */
const needs = "latticeworkNeeds";

export class ProjectFiles {
  readonly #compiler: ProjectCompiler;
  readonly #sources = new Map<string, Source>();

  constructor(warn: (warning: string) => void) {
    this.#compiler = new ProjectCompiler(warn, "standard");
  }

  readonly plugin: Plugin = {
    name: "project",
    setup: (build) => {
      build.onResolve({ filter: /^[^./]/, namespace: "file" }, ({ path: id, importer, kind }) => {
        if (id === serverOnly) return { path: id, namespace: "empty" };
        if (!isOwn(importer) || this.#compiler.configs.of(importer).length === 0) return undefined;
        const form = kind.startsWith("require") ? "require" : "import";
        const { file, bundled, isHidden } = this.#compiler.resolve([id], importer, form)[0]!;
        return isHidden || file === undefined || file === bundled ? undefined : { path: file };
      });
      build.onLoad({ filter: /./, namespace: "empty" }, () => ({ contents: "" }));
      build.onLoad({ filter: /\.[cm]?[jt]sx?$/, namespace: "file" }, ({ path: file }) =>
        isOwn(file) || needsCompiler(file) ? this.sourceOf(file) : undefined,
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

  #read(file: string): Source {
    const compiled = isOwn(file) || needsCompiler(file) ? this.#compiled(file) : undefined;
    const checks =
      compiled === undefined || compiled.format === "commonjs"
        ? ""
        : this.#checksOf(file, compiled.code);
    // The loader of TypeScript tolerates the re-export of a type.
    if (compiled !== undefined && needsCompiler(file))
      return { contents: compiled.code + checks, loader: "ts" };
    return { contents: readFileSync(file, "utf8") + checks, loader: "default" };
  }

  #compiled(file: string): CompiledFile | undefined {
    try {
      return this.#compiler.compile(file);
    } catch {
      // The bundler reports the same fault, together with all others.
      return undefined;
    }
  }

  /**
   * Code that uses each imported value under a new name. The bundler takes a missing re-export for a
   * type, but refuses a missing value that is used.
   */
  #checksOf(file: string, code: string): string {
    const { links, exports } = linksOf(code);
    const exported = new Set(exports.values());
    const isType = (name: string, id: string): boolean => {
      const [found] = isLatticework(id) ? [] : this.#compiler.resolve([id], file, "import");
      return this.#compiler.mayBeType(name, found?.file);
    };
    const checks = links.flatMap(({ id, names }) =>
      [...names].map(([local, name]) => {
        if (name === "*") return "";
        if (needsCompiler(file) && exported.has(local) && isType(name, id)) return "";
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
