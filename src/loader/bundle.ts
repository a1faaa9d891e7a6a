/**
 * What the bundles of all commands have in common: the options of esbuild, the corrections of its
 * output, and the wording of its errors. A bundle has no `import` or `export`. It is the body of a
 * function, because Node.js never frees a module, and it gets unbundled modules from `latticeworkHost`.
 */
import { existsSync } from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import path from "node:path";
import type * as Esbuild from "esbuild";
import { projectOptions } from "./esbuild-options.ts";
import { withImportChecks, type Source } from "./import-checks.ts";
import { importsLikeNode } from "./project-files.ts";

/**
 * Defines `latticeworkAfter(waiter, init)`, which runs a lazy module and waits for it, unless that
 * module is waiting for `waiter`. Both stand for the functions into which esbuild wraps lazy modules.
 * Whoever waits for a module also waits for the rest of its cycle, as in Node.js. The user's top-level
 * names share this scope, so built-ins are reached through `globalThis`.
 */
export const cyclesPrelude = `const latticeworkAfter = async (waiter, first) => {
  const { Set } = globalThis;
  const inits = new Set([first]);
  for (const init of inits) {
    const reached = new Set([init]);
    for (const each of reached) for (const next of each.awaited ?? []) reached.add(next);
    if (reached.has(waiter)) { (waiter.skipped ??= new Set()).add(init); continue; }
    (waiter.awaited ??= new Set()).add(init);
    try { await init(); } finally { waiter.awaited.delete(init); }
    for (const next of init.skipped ?? []) inits.add(next);
  }
};`;

export const bundleOptions = {
  ...projectOptions,
  bundle: true,
  format: "esm",
  sourcemap: "external",
} satisfies Esbuild.BuildOptions;

export type Built = Esbuild.BuildResult<typeof bundleOptions>;

/** The corrected code of a bundle, and the comment that adds its source map. */
export function outputOf({ outputFiles, metafile }: Built): { code: string; mapComment: string } {
  const textOf = (end: string): string => outputFiles.find((each) => each.path.endsWith(end))!.text;
  const map = Buffer.from(textOf(".js.map")).toString("base64");
  const code = withModuleDefaults(withWholeDefault(textOf(".js")), metafile);
  return {
    code: withImportChecks(withAwaitedCycles(code)),
    mapComment: `//# sourceMappingURL=data:application/json;base64,${map}\n`,
  };
}

/**
 * Patches esbuild's output so that the default import of a compiled package that has no default export
 * is the whole package, and so that the namespace of a promise is no promise, both as in Node.js.
 */
function withWholeDefault(output: string): string {
  return output
    .replace(
      /^(var __toESM\d* = .* (\w+) != null) \?/m,
      "$1 && !($2 instanceof globalThis.Promise) ?",
    )
    .replace(/^( +isNodeMode \|\| .*!(\w+)\.__esModule) \?/m, '$1 || !("default" in $2) ?');
}

/**
 * Patches esbuild's output so that `importsLikeNode` decides about default imports. esbuild asks only
 * for a declared format, and ignores the `package.json` of a file that a plugin has found.
 */
function withModuleDefaults(output: string, { inputs }: Esbuild.Metafile): string {
  const pattern = /^\/\/ (.+)$|(\b__toESM\(require_[\w$]+\(\))\)/gm;
  let isModule = false;
  return output.replace(pattern, (match, file?: string, call?: string) => {
    if (call !== undefined) return isModule ? `${call}, 1)` : match;
    if (Object.hasOwn(inputs, file!))
      isModule = existsSync(file!) && importsLikeNode(path.resolve(file!));
    return match;
  });
}

/**
 * Patches esbuild's output, in which lazy modules wait for each other forever if they form a cycle
 * and one of them awaits. `latticeworkInit` stands for a lazy module of another bundle.
 */
function withAwaitedCycles(output: string): string {
  const wrappers = /^var (init_\S+) = __esm\d*\(/gm;
  const names = new Set([...output.matchAll(wrappers)].map(([, name]) => name));
  const pattern = new RegExp(String.raw`${wrappers.source}|^ {4}await (\S+)\(\);$|\x60`, "gm");
  let waiter: string | undefined;
  return output.replace(pattern, (match, wrapper: string | undefined, name: string) => {
    // The imports of a module precede its own code, whose template literals must stay as they are.
    waiter = match === "`" ? undefined : (wrapper ?? waiter);
    if (waiter === undefined || wrapper !== undefined) return match;
    const isImport = names.has(name) || name.startsWith("latticeworkInit");
    return isImport ? `    await latticeworkAfter(${waiter}, ${name});` : match;
  });
}

/**
 * Words the errors of a build, each with the file and line as the user wrote them.
 * @param sources what the bundler was given, by file
 */
export function problemsOf(
  errors: readonly Esbuild.Message[],
  sources: ReadonlyMap<string, Source>,
  textOf: (error: Esbuild.Message, file: string) => string = ({ text }) => text,
): readonly string[] {
  // An import is reported again by its check, which comes later in the file.
  const firsts = new Map(
    errors.toReversed().map((each) => [`${each.location?.file} ${each.text}`, each]),
  );
  return [...firsts.values()].reverse().map((error) => {
    const { location } = error;
    // What the compiler or the resolver has thrown names its own place.
    if (location === null || error.detail instanceof Error) return error.text;
    const source = sources.get(path.resolve(location.file));
    return `${placeOf(location, source)}: ${textOf(error, location.file)}`;
  });
}

function placeOf({ file, line, column }: Esbuild.Location, source: Source | undefined): string {
  const base64 = /^\/\/# sourceMappingURL=data:.*,(.*)$/m.exec(source?.contents ?? "")?.[1];
  if (base64 === undefined) return `${file}:${line}`;
  const map = JSON.parse(Buffer.from(base64, "base64").toString()) as SourceMapPayload;
  const entry = new SourceMap(map).findEntry(line - 1, column);
  const isMapped = "originalLine" in entry && entry.generatedLine === line - 1;
  return isMapped ? `${file}:${entry.originalLine + 1}` : file;
}
