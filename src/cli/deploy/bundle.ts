/** Bundles a functions file with its imports and packages, for `features/deploy/load-bundle.ts`. */
import { existsSync } from "node:fs";
import path from "node:path";
import type * as Esbuild from "esbuild";
import {
  bundleOptions,
  cyclesPrelude,
  outputOf,
  problemsOf,
  type Built,
} from "../../loader/bundle.ts";
import { ownEsbuild } from "../../loader/load-esbuild.ts";
import { importAdvice } from "../../loader/project-resolver.ts";
import { limits } from "../../model/limits.ts";
import { UsageError } from "../usage-error.ts";
import {
  bindFileUses,
  computedNameMessages,
  fileDefines,
  filesDeclaration,
  markComputedNames,
  type FileUse,
} from "./file-uses.ts";
import { hostModules } from "./host-modules.ts";
import { prelude } from "./prelude.ts";
import { ProjectFiles } from "./project-files.ts";

const buildOptions = {
  ...bundleOptions,
  outfile: "bundle.js",
  keepNames: true,
  banner: { js: [prelude, cyclesPrelude, filesDeclaration].join("\n") },
  define: fileDefines,
  supported: { "import-meta": false, "dynamic-import": false },
  logOverride: { "empty-import-meta": "error", ...computedNameMessages },
} satisfies Esbuild.BuildOptions;

/**
 * Bundles a file of functions, and returns the code.
 * @param external packages that are installed on the nodes
 * @param warn receives warnings, such as about code that may need files outside the bundle
 * @throws UsageError that says what is wrong with the file
 */
export async function bundleOf(
  file: string,
  external: readonly string[],
  warn: (warning: string) => void = () => undefined,
): Promise<string> {
  if (!existsSync(file)) throw new UsageError(`there is no file ${file}`);
  const refusal = (problems: readonly string[]): UsageError =>
    new UsageError([`${file} cannot be bundled:`, ...new Set(problems)].join("\n  "));
  const files = new ProjectFiles(warn);
  const built = await build(file, external, files).catch((error: unknown) => {
    const { errors } = error as Partial<Esbuild.BuildFailure>;
    throw errors === undefined ? error : refusal(problemsOf(errors, files.sources, textOf));
  });
  for (const { text } of built.warnings.filter(({ id }) => id === "empty-glob"))
    warn(
      `${text}, so it will fail on the nodes: a computed import must have its file's real extension`,
    );
  const { code: output, mapComment } = outputOf(built);
  const patched = withWholeCycles(withOptionalExtensions(output));
  const { code, uses } = bindFileUses(patched, built.metafile);
  // Such code often never runs on a node, so it gets only a warning.
  const byOwner = new Map(uses.map((use) => [packageOf(use.file) ?? use.file, use]));
  for (const use of byOwner.values()) warn(warningOf(use));
  const mapped = code + mapComment;
  if (Buffer.byteLength(mapped) <= limits.bundleBytesMax) return mapped;
  warn("the bundle has no room for its source map, so stack traces will not name your files");
  return code;
}

async function build(
  file: string,
  external: readonly string[],
  files: ProjectFiles,
  mayAwait = true,
): Promise<Built> {
  const stdin = {
    contents: `import * as all from ${JSON.stringify(path.resolve(file))}; 
      latticeworkHost.exports = all;`,
    resolveDir: process.cwd(),
  };
  const buildWith = (...plugins: Esbuild.Plugin[]): Promise<Built> =>
    ownEsbuild().build({
      ...buildOptions,
      stdin,
      plugins: [hostModules(external, mayAwait), ...plugins, files.plugin],
    });
  try {
    const built = await buildWith();
    const computed = built.warnings.filter(({ id }) => id in computedNameMessages);
    if (computed.length === 0) return built;
    return await buildWith(
      markComputedNames(
        computed.map(({ location }) => location!),
        files,
      ),
    );
  } catch (error) {
    // A module that is loaded with require() cannot await its external imports.
    if (mayAwait && external.length > 0) return build(file, external, files, false);
    throw error;
  }
}

/**
 * Patches esbuild's output so that `require("./locales/" + name)` works without a file extension.
 * esbuild bundles all matching files, but looks them up only by their full names.
 */
function withOptionalExtensions(output: string): string {
  const lookup = /^(var __glob\d* = .*\n +var \w+ = )(\w+)\[(\w+)\];/m;
  const endings = JSON.stringify(["", ".js", ".json", ".ts", "/index.js", "/index.ts"]);
  return output.replace(lookup, `$1${endings}.map((end) => $2[$3 + end]).find((found) => found);`);
}

/** Patches esbuild's output so that an `import()` waits for the whole cycle of its module. */
function withWholeCycles(output: string): string {
  const lazyImport = /\b(init_[\w$]+)\(\)(?=\.then\(\(\) => [\w$]+_exports\d*\))/g;
  return output.replace(lazyImport, "latticeworkAfter(() => {}, $1)");
}

/** The text of an error of the bundler, with advice. */
function textOf({ id, text }: Esbuild.Message, file: string): string {
  if (id === "empty-import-meta") return cannotUse("import.meta", file);
  if (text.includes('".node"')) return cannotUse("a native addon", file);
  if (packageOf(file) !== undefined) return `${text}: ${cureFor(file)}`;
  const name = /^Could not resolve "(.*)"/.exec(text)?.[1];
  return name === undefined ? text : `${text}: ${importAdvice(name, path.resolve(file))}`;
}

function cannotUse(what: string, file: string): string {
  return `deployed code has no files of its own, so it cannot use ${what}: ${cureFor(file)}`;
}

function warningOf({ file, what }: FileUse): string {
  const who = packageOf(file) ?? file;
  return `${who} uses ${what}, which finds only files on the nodes. If it needs any, ${cureFor(file)}`;
}

function cureFor(file: string): string {
  const name = packageOf(file);
  return name === undefined
    ? "import files by fixed names, name them by their paths on the nodes, or use a rolling restart"
    : `install ${name} on the nodes, and add --external ${name}`;
}

function packageOf(file: string): string | undefined {
  return /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file)?.[1];
}
