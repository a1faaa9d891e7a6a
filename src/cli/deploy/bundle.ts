/**
 * Bundles a functions file with its imports. The result has no `import` or `export`: it is the body
 * of an async function, which gets unbundled modules from `latticeworkHost`
 * (`features/deploy/load-bundle.ts`).
 */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import type * as Esbuild from "esbuild";
import { limits } from "../../model/limits.ts";
import { importAdvice } from "../../platform/node/project-loader.ts";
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
import { projectImports } from "./project-imports.ts";

const buildOptions = {
  bundle: true,
  write: false,
  metafile: true,
  outfile: "bundle.js",
  format: "esm",
  platform: "node",
  target: "node20",
  // By default esbuild prefers the condition "module", which Node.js does not know.
  conditions: ["module-sync"],
  keepNames: true,
  sourcemap: "external",
  sourcesContent: false,
  banner: { js: `${prelude}\n${filesDeclaration}` },
  define: fileDefines,
  supported: { "import-meta": false, "dynamic-import": false },
  logLevel: "silent",
  logOverride: { "empty-import-meta": "error", ...computedNameMessages },
} satisfies Esbuild.BuildOptions;

const esbuildVersionMin = "0.25";

type Built = Esbuild.BuildResult<typeof buildOptions>;

/**
 * Bundles a file of functions, and returns the code.
 * @param external packages that are installed on the nodes
 * @param warn receives warnings, such as about code that may need files outside the bundle
 * @throws UsageError that says what is wrong with the file
 */
export async function bundleOf(
  file: string,
  external: readonly string[],
  warn?: (warning: string) => void,
): Promise<string> {
  if (!existsSync(file)) throw new UsageError(`there is no file ${file}`);
  const refusal = (problems: readonly string[]): UsageError =>
    new UsageError([`${file} cannot be bundled:`, ...new Set(problems)].join("\n  "));
  const { outputFiles, metafile, warnings } = await build(file, external).catch(
    (error: unknown) => {
      const { errors } = error as Partial<Esbuild.BuildFailure>;
      throw errors === undefined ? error : refusal(errors.map(problemOf));
    },
  );
  const ofImports = warnings.filter(({ pluginName }) => pluginName === projectImports.name);
  for (const text of new Set(ofImports.map((warning) => warning.text))) warn?.(text);
  const textOf = (end: string): string => outputFiles.find((each) => each.path.endsWith(end))!.text;
  const { code, uses } = bindFileUses(withOptionalExtensions(textOf(".js")), metafile);
  // Such code often never runs on a node, so it gets only a warning.
  const byOwner = new Map(uses.map((use) => [packageOf(use.file) ?? use.file, use]));
  for (const use of byOwner.values()) warn?.(warningOf(use));
  const map = Buffer.from(textOf(".js.map")).toString("base64");
  const mapped = `${code}//# sourceMappingURL=data:application/json;base64,${map}\n`;
  if (Buffer.byteLength(mapped) <= limits.bundleBytesMax) return mapped;
  warn?.("the bundle has no room for its source map, so stack traces will not name your files");
  return code;
}

async function build(file: string, external: readonly string[], mayAwait = true): Promise<Built> {
  const esbuild = await loadEsbuild();
  const stdin = {
    contents: `import * as all from ${JSON.stringify(path.resolve(file))}; latticeworkHost.exports = all;`,
    resolveDir: process.cwd(),
  };
  const buildWith = (...plugins: Esbuild.Plugin[]): Promise<Built> =>
    esbuild.build({
      ...buildOptions,
      stdin,
      plugins: [hostModules(external, mayAwait), projectImports, ...plugins],
    });
  try {
    const built = await buildWith();
    const computed = built.warnings.filter(({ id }) => id in computedNameMessages);
    if (computed.length === 0) return built;
    return await buildWith(markComputedNames(computed.map(({ location }) => location!)));
  } catch (error) {
    // A module that is loaded with require() cannot await its external imports.
    if (mayAwait && external.length > 0) return build(file, external, false);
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

function problemOf({ id, text, location }: Esbuild.Message): string {
  if (location === null) return text;
  const { file, line } = location;
  if (id === "empty-import-meta") return `${file}:${line}: ${cannotUse("import.meta", file)}`;
  if (text.includes('".node"')) return `${file}:${line}: ${cannotUse("a native addon", file)}`;
  if (packageOf(file) !== undefined) return `${file}:${line}: ${text}: ${cureFor(file)}`;
  return `${file}:${line}: ${text}${text.startsWith("Could not resolve") ? `: ${importAdvice}` : ""}`;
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

/** @throws UsageError if esbuild is missing or too old */
async function loadEsbuild(): Promise<typeof Esbuild> {
  const esbuild = await findEsbuild();
  if (esbuild.version.localeCompare(esbuildVersionMin, "en", { numeric: true }) >= 0)
    return esbuild;
  throw new UsageError(
    `deploy needs esbuild ${esbuildVersionMin} or later, and this is ${esbuild.version}: ` +
      "npm install --save-dev esbuild@latest",
  );
}

/** Loads esbuild from beside this package, or else from the user's project. */
async function findEsbuild(): Promise<typeof Esbuild> {
  try {
    return await import("esbuild");
  } catch {
    try {
      return createRequire(path.resolve("package.json"))("esbuild") as typeof Esbuild;
    } catch {
      throw new UsageError("deploy bundles your code with esbuild: npm install --save-dev esbuild");
    }
  }
}
