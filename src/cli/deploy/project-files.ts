/** Has the loader resolve and compile the user's files in a deployed bundle, and esbuild the packages. */
import { readFileSync } from "node:fs";
import path from "node:path";
import type { OnResolveArgs, OnResolveResult, Plugin } from "esbuild";
import { checkedSource, type Source } from "../../loader/import-checks.ts";
import { ProjectCompiler } from "../../loader/project-compiler.ts";
import { isOwn, manifestTextOf, needsCompiler, serverOnly } from "../../loader/project-files.ts";

export class ProjectFiles {
  /** What the bundler has been given, by file. */
  readonly sources = new Map<string, Source>();
  readonly #compiler: ProjectCompiler;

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
    const source = this.sources.get(file) ?? this.#read(file);
    this.sources.set(file, source);
    return source;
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
    if (!isCompiled(file)) return { contents: readFileSync(file, "utf8"), loader: "default" };
    return checkedSource(file, this.#compiler.compile(file), this.#compiler.resolver);
  }
}

function isCompiled(file: string): boolean {
  return isOwn(file) || needsCompiler(file);
}
