/** Finds the settings that apply to a user's file, in `tsconfig.json` or `jsconfig.json`. */
import { existsSync } from "node:fs";
import path from "node:path";
import {
  createFilesMatcher,
  createPathsMatcher,
  parseTsconfig,
  type TsConfigResult,
} from "get-tsconfig";
import { isOwn } from "./project-files.ts";

/** The configurations of a project. Each is read once, so a reload needs a new instance. */
export class ProjectConfigs {
  /** The configuration files that have been read. */
  readonly files = new Set<string>();
  readonly #projects = new Map<string, readonly TsConfigResult[]>();

  /**
   * Lists the configurations for a file: the nearest one and those that it refers to. Those that
   * include the file come first. The others count too, because a file of functions often lies
   * outside every `include`.
   */
  of(file: string): readonly TsConfigResult[] {
    const nearest = isOwn(file) ? nearestConfig(path.dirname(file)) : undefined;
    if (nearest === undefined) return [];
    const projects = this.#projects.get(nearest) ?? this.#withReferences(nearest);
    this.#projects.set(nearest, projects);
    if (projects.length === 1) return projects;
    const own = projects.filter((project) => createFilesMatcher(project)(file) !== undefined);
    return [...new Set([...own, ...projects])];
  }

  /** Reads a configuration and all that it refers to, directly or not. */
  #withReferences(root: string): readonly TsConfigResult[] {
    const files = new Set([root]);
    const projects: TsConfigResult[] = [];
    for (const file of files) {
      this.files.add(file);
      const config = parsed(file);
      projects.push({ path: file, config });
      for (const { path: name } of config.references ?? []) {
        const other = path.resolve(file, "..", name, name.endsWith(".json") ? "" : "tsconfig.json");
        if (existsSync(other)) files.add(other);
      }
    }
    return projects;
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

function parsed(file: string): TsConfigResult["config"] {
  try {
    return parseTsconfig(file);
  } catch {
    // esbuild reads the file too. It tolerates a base that is not installed, and reports other faults.
    return {};
  }
}

function nearestConfig(folder: string): string | undefined {
  const files = ["tsconfig.json", "jsconfig.json"].map((name) => path.join(folder, name));
  const parent = path.dirname(folder);
  return files.find(existsSync) ?? (parent === folder ? undefined : nearestConfig(parent));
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
