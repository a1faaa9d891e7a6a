/**
 * Tells, before any code runs, whether Node.js can load a project by itself and finds the same files as
 * the compiler. Such a project starts without the compiler. A doubt costs only time.
 */
import { existsSync, readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { parse } from "es-module-lexer/minimal";
import { declaredFormat, isLatticework, isOwn, isPath, needsCompiler } from "./project-files.ts";
import { requireFrom } from "../platform/node/require-from.ts";

/** Lists the user's files that a module may load, or returns `undefined` if one needs the compiler. */
export async function plainFilesOf(entry: string): Promise<ReadonlySet<string> | undefined> {
  const first = plainFileOf(entry, entry, true);
  if (first === undefined) return undefined;
  const files = new Set([first]);
  const roots = new Set([first]);
  for (const file of files) {
    const imports = ownImportsOf(file);
    if (imports === undefined) return undefined;
    for (const { id, form } of imports) {
      files.add(id);
      if (form === "dynamic") roots.add(id);
    }
  }
  for (const root of roots) if (!(await linksNatively(pathToFileURL(root).href))) return undefined;
  return files;
}

/**
 * Whether Node.js finds a module's static imports and their names. None of them runs, because the
 * module that is imported before them throws.
 */
export async function linksNatively(url: string): Promise<boolean> {
  const probe = `import "data:text/javascript,throw true"; import ${JSON.stringify(url)};`;
  return import(`data:text/javascript,${encodeURIComponent(probe)}`).then(
    () => false,
    (thrown: unknown) => thrown === true,
  );
}

interface Import {
  readonly id: string;
  readonly form: "static" | "dynamic" | "require";
}

/** Lists the user's files that a file imports, by their paths, unless an import needs the compiler. */
function ownImportsOf(file: string): readonly Import[] | undefined {
  const all = file.endsWith("js") ? importsOf(file) : [];
  const found = all
    ?.filter(({ id }) => !isBuiltin(id) && !isLatticework(id))
    .map(({ id, form }) => ({ id: plainFileOf(id, file, form !== "require"), form }));
  if (found?.every((each): each is Import => each.id !== undefined) !== true) return undefined;
  return found.filter(({ id }) => id !== "" && isOwn(id));
}

/** Lists a file's imports, or returns `undefined` if one is computed or the file mixes both formats. */
function importsOf(file: string): readonly Import[] | undefined {
  const source = readFileSync(file, "utf8");
  const [imports, exports] = lexed(source) ?? [];
  if (imports === undefined || exports === undefined) return undefined;
  const isModule = exports.length > 0 || imports.some(({ d }) => d < 0);
  const format = declaredFormat(file);
  if (
    isModule
      ? format === "commonjs" || lacksNames(source)
      : format === "module" && /\bexports\b|\brequire\(/.test(source)
  )
    return undefined;
  const required = isModule
    ? []
    : [...source.matchAll(/(?<![\w$.])require\((?:(["'])([^"']+)\1\))?/g)];
  const all = [
    ...imports
      .filter(({ d }) => d !== -2)
      .map(({ n, d }) => ({ id: n, form: d < 0 ? "static" : "dynamic" })),
    ...required.map(([, , id]) => ({ id, form: "require" })),
  ];
  return all.every((each): each is Import => each.id !== undefined) ? all : undefined;
}

function lexed(source: string): ReturnType<typeof parse> | undefined {
  try {
    return parse(source);
  } catch {
    return undefined;
  }
}

/** Whether an ES module uses a name of CommonJS that it neither declares nor tests for. */
function lacksNames(source: string): boolean {
  const used = new Set(source.match(/(?<![\w$.])(?:require(?=\()|__dirname|__filename)/g));
  return [...used].some(
    (name) => !new RegExp(String.raw`\b${name}\s*=[^=]|typeof ${name}`).test(source),
  );
}

/**
 * The file that Node.js loads for an import, or `undefined` if the compiler may be needed. It is
 * empty for a package that only `import` can resolve.
 */
function plainFileOf(id: string, importer: string, needsFullName: boolean): string | undefined {
  try {
    const file = requireFrom(importer).resolve(id);
    if (needsCompiler(file) || !/\.(?:[cm]?js|json|node)$/.test(file)) return undefined;
    const isFullName = path.extname(id) === path.extname(file);
    if (isFullName || !isPath(id)) return file;
    const hasSource = [".ts", ".tsx"].some((end) => existsSync(file.replace(/\.\w+$/, end)));
    return needsFullName || hasSource ? undefined : file;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return needsFullName && code === "ERR_PACKAGE_PATH_NOT_EXPORTED" ? "" : undefined;
  }
}
