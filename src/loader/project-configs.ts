/** Finds the settings that apply to a user's file, in `tsconfig.json` or `jsconfig.json`. */
import { existsSync } from "node:fs";
import path from "node:path";
import {
  createFilesMatcher,
  createPathsMatcher,
  parseTsconfig,
  type TsConfigResult,
} from "get-tsconfig";
import { attempt, projectOptions } from "./esbuild-options.ts";
import { esbuild } from "./load-esbuild.ts";
import { isOwn, nearest, needsCompiler } from "./project-files.ts";

const configNames = ["tsconfig.json", "jsconfig.json"];

/** The configurations of a project. Each is read once, so a reload needs a new instance. */
export class ProjectConfigs {
  /** The user's configuration files that have been read, and those that they extend. */
  readonly files = new Set<string>();
  /** The configurations whose base is not installed, so that some of their options are unknown. */
  readonly incomplete = new Set<string>();
  readonly #projects = new Map<string, readonly TsConfigResult[]>();
  readonly #warn: (warning: string) => void;

  constructor(warn: (warning: string) => void) {
    this.#warn = warn;
  }

  /**
   * Lists the configurations for a file: the nearest one and those that it refers to. Those that
   * include the file come first. The others count too, because a file of functions often lies
   * outside every `include`.
   */
  of(file: string): readonly TsConfigResult[] {
    const isConfigured = isOwn(file) || needsCompiler(file);
    const root = nearest(isConfigured ? configNames : [], path.dirname(file));
    if (root === undefined) return [];
    const projects =
      this.#projects.get(root) ??
      this.#withReferences(root).filter((project) => this.#isReadable(project.path));
    this.#projects.set(root, projects);
    if (projects.length <= 1) return projects;
    const own = projects.filter((project) => createFilesMatcher(project)(file) !== undefined);
    return [...new Set([...own, ...projects])];
  }

  /** Reads a configuration and all that it refers to, directly or not. */
  #withReferences(root: string): readonly TsConfigResult[] {
    const files = new Set([root]);
    const projects: TsConfigResult[] = [];
    for (const file of files) {
      const config = this.#parsed(file);
      projects.push({ path: file, config });
      for (const { path: name } of config.references ?? []) {
        const other = path.resolve(file, "..", name, name.endsWith(".json") ? "" : "tsconfig.json");
        if (existsSync(other)) files.add(other);
      }
    }
    return projects;
  }

  #parsed(file: string): TsConfigResult["config"] {
    // The keys of this cache are the only place where get-tsconfig names the files that it has read.
    const cache = new Map<string, string>();
    try {
      return parseTsconfig(file, cache);
    } catch {
      // esbuild reads the file too. It tolerates a base that is not installed, and reports other faults.
      return {};
    } finally {
      const read = [...cache.keys()].flatMap(
        (key) => /^readFileSync:(.*):utf8$/.exec(key)?.[1] ?? [],
      );
      for (const each of [file, ...read]) if (isOwn(each)) this.files.add(path.resolve(each));
    }
  }

  /** Whether esbuild can read a configuration. One that is invalid or incomplete gets a warning. */
  #isReadable(tsconfig: string): boolean {
    const built = attempt(() =>
      esbuild().buildSync({ ...projectOptions, stdin: { contents: "" }, tsconfig }),
    );
    const lacking =
      "warnings" in built ? built.warnings.filter(({ text }) => text.includes("base config")) : [];
    if (lacking.length > 0) this.incomplete.add(tsconfig);
    for (const { text } of isOwn(tsconfig) ? [...built.errors, ...lacking] : [])
      this.#warn(`${tsconfig}: ${text}, so some compiler options are not applied`);
    return built.errors.length === 0;
  }
}

/** Lists the paths that `paths` and `baseUrl` give for an import, best first. */
export function mappedPaths(
  id: string,
  importer: string,
  projects: readonly TsConfigResult[],
): readonly string[] {
  return projects.flatMap((project) =>
    (createPathsMatcher(project)?.(id) ?? []).flatMap((source) => [
      ...compiledPaths(project, source, importer),
      source,
    ]),
  );
}

/**
 * Where `tsc` may have put a source, if the importer is compiled too. `tsc` does not rewrite
 * imports, and a module must not run both as its source and as its output.
 */
function compiledPaths(project: TsConfigResult, source: string, importer: string): string[] {
  const { outDir, rootDir } = project.config.compilerOptions ?? {};
  if (outDir === undefined) return [];
  const output = path.resolve(project.path, "..", outDir);
  if (!path.resolve(importer).startsWith(output + path.sep)) return [];
  const root = path.resolve(project.path, "..", rootDir ?? ".");
  const name = path.relative(root, source).replace(/\.([cm]?)tsx?$/, ".$1js");
  const parts = name.split(path.sep);
  if (parts[0] === "..") return [];
  if (rootDir !== undefined) return [path.join(output, name)];
  // Without `rootDir`, `tsc` may leave out the folders that all sources have in common.
  return parts.map((_, from) => path.join(output, ...parts.slice(from)));
}
