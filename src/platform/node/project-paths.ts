/** Applies the `paths` and `baseUrl` of a project's `tsconfig.json` or `jsconfig.json` to imports. */
import { existsSync } from "node:fs";
import path from "node:path";
import {
  createFilesMatcher,
  createPathsMatcher,
  parseTsconfig,
  type TsConfigResult,
} from "get-tsconfig";

/**
 * Lists the paths that an import may stand for, best first. They may lack their extensions.
 * @param read collects the configuration files that were read
 * @throws Error if a configuration is invalid
 */
export function mappedPaths(id: string, importer: string, read: Set<string>): readonly string[] {
  if (/^\.\.?(?:\/|$)/.test(id) || path.isAbsolute(id)) return [];
  const nearest = nearestConfig(path.dirname(importer));
  if (nearest === undefined) return [];
  const projects = withReferences(nearest, read);
  const own = projects.filter((project) => createFilesMatcher(project)(importer) !== undefined);
  // A file of functions often lies outside every `include`, so the other projects count too.
  return [...new Set([...own, ...projects])].flatMap((project) =>
    (createPathsMatcher(project)?.(id) ?? []).flatMap((source) => [
      ...compiledPaths(project, source, importer),
      source,
    ]),
  );
}

function nearestConfig(folder: string): string | undefined {
  const files = ["tsconfig.json", "jsconfig.json"].map((name) => path.join(folder, name));
  const parent = path.dirname(folder);
  return files.find(existsSync) ?? (parent === folder ? undefined : nearestConfig(parent));
}

/** Reads a configuration and all that it refers to, directly or not. */
function withReferences(root: string, read: Set<string>): readonly TsConfigResult[] {
  const files = new Set([root]);
  const projects: TsConfigResult[] = [];
  for (const file of files) {
    read.add(file);
    const config = parseTsconfig(file);
    projects.push({ path: file, config });
    for (const { path: name } of config.references ?? []) {
      const other = path.resolve(file, "..", name, name.endsWith(".json") ? "" : "tsconfig.json");
      if (existsSync(other)) files.add(other);
    }
  }
  return projects;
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
