/** Finds the files behind a user's imports, with esbuild. It is synchronous, because `require.resolve` is. */
import { existsSync, realpathSync, statSync } from "node:fs";
import path from "node:path";
import type * as Esbuild from "esbuild";
import type { TsConfigResult } from "get-tsconfig";
import { requireFrom } from "../platform/node/require-from.ts";
import { attempt, compileError, projectOptions } from "./esbuild-options.ts";
import { esbuild } from "./load-esbuild.ts";
import { mappedPaths, type ProjectConfigs } from "./project-configs.ts";
import { isOwn, isPath, manifestOf, manifestTextOf, needsCompiler } from "./project-files.ts";

export type ImportKind = "import" | "require";

export interface Resolution {
  /** The file that the import stands for, if there is one. */
  readonly file: string | undefined;
  /** The file that esbuild's bundler finds by itself. */
  readonly bundled: string | undefined;
}

type FindOptions = Pick<Esbuild.BuildOptions, "tsconfigRaw" | "resolveExtensions" | "conditions">;
type Found = ReadonlyMap<string, string | undefined>;

/** Makes esbuild ignore `paths`. */
const unmapped = { tsconfigRaw: {} };

/** Remembers the files that it has found, so a reload needs a new instance. */
export class ProjectResolver {
  readonly #configs: ProjectConfigs;
  readonly #warn: (warning: string) => void;
  /** The files that have been found, by the import and the way in which it was looked up. */
  readonly #found = new Map<string, string>();
  /** The latest result of each import. One that has led nowhere is looked up again. */
  readonly #resolved = new Map<string, Resolution>();
  /** What runs for each file that imports have led to: the file itself, or its source. */
  readonly #chosen = new Map<string, string>();

  constructor(configs: ProjectConfigs, warn: (warning: string) => void) {
    this.#configs = configs;
    this.#warn = warn;
  }

  /**
   * Resolves imports of one file, in their order.
   * @throws Error if an import names both an alias and an installed package
   */
  resolve(ids: readonly string[], importer: string, kind: ImportKind): readonly Resolution[] {
    const keyOf = (id: string): string => `${kind} ${importer} ${id}`;
    const open = ids.filter((id) => this.#resolved.get(keyOf(id))?.file === undefined);
    const found = open.length === 0 ? [] : this.#lookUp(open, importer, kind);
    for (const [at, each] of found.entries()) this.#resolved.set(keyOf(open[at]!), each);
    return ids.map((id) => this.#resolved.get(keyOf(id))!);
  }

  #lookUp(ids: readonly string[], importer: string, kind: ImportKind): readonly Resolution[] {
    const find = (some: readonly string[], options: FindOptions): Found =>
      this.#find(some, importer, kind, options);
    const projects = this.#configs.of(importer);
    const names = projects.length === 0 ? [] : ids.filter((id) => !isPath(id));
    const pathsOf = new Map(names.map((id) => [id, mappedPaths(id, importer, projects)]));
    const direct = find(ids, unmapped);
    const mapped = find([...names, ...[...pathsOf.values()].flat()], {});
    const conditions = conditionsOf(projects);
    const custom = find(conditions === undefined ? [] : names, { ...unmapped, ...conditions });
    return ids.map((id) => {
      const installed = direct.get(id);
      const bundled = mapped.get(id) ?? installed;
      const aliased = mapped.get(pathsOf.get(id)?.find((each) => mapped.get(each)) ?? id);
      const found =
        installed ??
        aliased ??
        custom.get(id) ??
        [...find(completionsOf(id), unmapped).values()].find(Boolean);
      const source = sourceOf(found, id, importer, [aliased, custom.get(id)]);
      const file = found && this.#choose(found, source, importer);
      // `tsc` and bundlers would take the alias, and Node.js the package.
      if (installed !== undefined && homeOf(installed) !== homeOf(bundled!))
        throw new Error(
          `${importer}: "${id}" is an installed package, but ${projects[0]!.path} maps it to ${bundled!}: ` +
            "rename the alias, or import that file by its path",
        );
      return { file, bundled };
    });
  }

  /** The file behind one import, if there is one. */
  fileOf(id: string, importer: string, kind: ImportKind = "import"): string | undefined {
    return this.resolve([id], importer, kind)[0]!.file;
  }

  /** Chooses between a compiled file and its source. The first import decides, so that only one of them runs. */
  #choose(found: string, source: string | undefined, importer: string): string {
    const file = this.#chosen.get(found) ?? source ?? found;
    this.#chosen.set(found, file);
    if (source !== undefined && source !== file)
      this.#warn(
        `${file} runs instead of ${source}, because JavaScript imports it first: keep it compiled`,
      );
    return file === importer ? found : file;
  }

  /** Finds files as esbuild does. In a package, it prefers JavaScript to the source beside it. */
  #find(ids: readonly string[], importer: string, kind: ImportKind, options: FindOptions): Found {
    const keyOf = (id: string): string =>
      JSON.stringify([path.dirname(importer), id, kind, options]);
    const known = ids.map((id) => [id, this.#found.get(keyOf(id)) ?? named(id, importer)] as const);
    const others = known.filter(([, file]) => file === undefined).map(([id]) => id);
    const found = askBundler(others, importer, kind, options);
    const doubtful = others.filter((id) => {
      const file = found.get(id);
      return file !== undefined && !isOwn(file) && needsCompiler(file);
    });
    const resolveExtensions = [".js", ...projectOptions.resolveExtensions];
    const again = askBundler(doubtful, importer, kind, { ...options, resolveExtensions });
    const all = new Map([...known, ...found, ...again]);
    for (const [id, file] of all) if (file !== undefined) this.#found.set(keyOf(id), file);
    return all;
  }
}

/** What to do about an import that leads nowhere. */
export function importAdvice(id: string, importer: string): string {
  const name = isPath(id) ? undefined : /^((?:@[^/]+\/)?[^/]+)\//.exec(id)?.[1];
  const folders = name === undefined ? [] : (requireFrom(importer).resolve.paths(id) ?? []);
  if (folders.some((folder) => existsSync(path.join(folder, name!))))
    return `check its spelling: the package ${name!} is installed, but does not export that path`;
  return 'check its spelling, install its package, or map it in "paths" of the nearest tsconfig.json';
}

/**
 * The source that `tsc` reads where Node.js would find the user's compiled file, which may be old.
 * @param others what `paths` and `customConditions` make of the import
 */
function sourceOf(
  found: string | undefined,
  id: string,
  importer: string,
  others: readonly (string | undefined)[],
): string | undefined {
  if (found === undefined || !isOwn(found) || !needsCompiler(importer)) return undefined;
  const inWorkspace = others.find(
    (other) => other !== undefined && other !== found && homeOf(other) === homeOf(found),
  );
  if (inWorkspace !== undefined || !/\.[cm]?js$/.test(id)) return inWorkspace;
  const beside = ["ts", "tsx"].map((end) => found.replace(/js$/, end));
  return beside.find((file) => file !== found && file !== importer && existsSync(file));
}

function conditionsOf([project]: readonly TsConfigResult[]): FindOptions | undefined {
  const custom = project?.config.compilerOptions?.customConditions;
  return custom && { conditions: [...projectOptions.conditions, ...custom] };
}

/** The full names of a path in a package. esbuild adds no extension to what `exports` give. */
function completionsOf(id: string): readonly string[] {
  if (isPath(id) || !/^(?:@[^/]+\/[^/]+\/|[^@/]+\/|#)/.test(id)) return [];
  return [id, `${id}/index`].flatMap((base) =>
    projectOptions.resolveExtensions.map((extension) => base + extension),
  );
}

/** The file that an import names in full, which saves asking esbuild. */
function named(id: string, importer: string): string | undefined {
  if (!isPath(id) || !/\.\w+$/.test(id)) return undefined;
  const file = path.resolve(importer, "..", id);
  return existsSync(file) && statSync(file).isFile() ? realpathSync(file) : undefined;
}

/**
 * Bundles a module that has only these imports, all optional, and tells esbuild that every file is
 * empty. Its report then lists the files, and none has been read.
 */
function askBundler(
  ids: readonly string[],
  importer: string,
  kind: ImportKind,
  { resolveExtensions: order = projectOptions.resolveExtensions, ...options }: FindOptions,
): Found {
  if (ids.length === 0 || !existsSync(path.dirname(importer))) return new Map();
  // The paths in esbuild's report are relative to the real folder, not to a link to it.
  const folder = realpathSync(path.dirname(importer));
  const extensions = [...order, ...ids.map((id) => path.extname(id))].filter((each) =>
    /^(?:\.[\w-]+)?$/.test(each),
  );
  const lines = ids.map((id) => `try { await ${kind}(${JSON.stringify(id)}); } catch {}`);
  const built = attempt(() =>
    esbuild().buildSync({
      ...projectOptions,
      ...options,
      absWorkingDir: folder,
      stdin: { contents: lines.join("\n"), resolveDir: folder },
      bundle: true,
      format: "esm",
      // In packages, esbuild tries no extension at all unless one of them stands for JavaScript.
      resolveExtensions: [...order, ".unused"],
      loader: { ...Object.fromEntries(extensions.map((each) => [each, "empty"])), ".unused": "js" },
    }),
  );
  if (!("metafile" in built)) throw compileError(importer, built);
  const { imports } = built.metafile.inputs["<stdin>"]!;
  return new Map(
    imports.map(({ path: found, external }, at) => [
      ids[at]!,
      external === true
        ? undefined
        : path.resolve(folder, found.replace(/(?<=\.\w+)[?#][^/]*$/, "")),
    ]),
  );
}

/** What all files of one package have in common, be it installed or the user's. */
function homeOf(file: string): string | undefined {
  if (!isOwn(file)) return /^.*node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(file)?.[0];
  const manifest = manifestOf(file);
  // A folder of builds may have a `package.json` that only declares their format.
  const isHome = manifest === undefined || /"(?:name|main|exports)"/.test(manifestTextOf(file));
  return isHome || path.dirname(manifest) === path.parse(file).root
    ? manifest
    : homeOf(path.dirname(manifest));
}
