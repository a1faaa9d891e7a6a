/**
 * Tells, before any code runs, whether Node.js can load a whole project by itself and finds the same
 * files as the compiler. Such a project starts without the compiler. In doubt, `NativeModules` decides
 * for each file.
 */
import { existsSync, readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import path from "node:path";
import { isModuleSyntax, lexed } from "./module-links.ts";
import { declaredFormat, isLatticework, isOwn, isPath, needsCompiler } from "./project-files.ts";
import { requireFrom } from "../platform/node/require-from.ts";

export interface PlainProject {
  /** The user's files that the project may load. */
  readonly files: ReadonlySet<string>;
  /** The first file and those that are imported lazily. Each must pass `linksNatively`. */
  readonly roots: ReadonlySet<string>;
}

/** Returns `undefined` if one of the project's files may need the compiler. */
export function plainProjectOf(entry: string): PlainProject | undefined {
  const first = plainFileOf(entry, entry, true);
  if (first === undefined) return undefined;
  const files = new Set([first]);
  const roots = new Set([first]);
  for (const file of files) {
    const imports = ownImportsOf(file);
    if (imports === undefined) return undefined;
    for (const { id, form } of imports) {
      files.add(id);
      if (form !== "dynamic") continue;
      // Node.js imports JSON only with an attribute.
      if (id.endsWith(".json")) return undefined;
      roots.add(id);
    }
  }
  return { files, roots };
}

/**
 * Whether Node.js finds a module's static imports and their names. None of them runs, because the
 * module that is imported before them throws. Each CommonJS file among them leaves an empty module in
 * the cache of `require`, in which Node.js runs it later.
 */
export async function linksNatively(url: string): Promise<boolean> {
  return import(
    dataUrlOf(`import "data:text/javascript,throw true"; import ${JSON.stringify(url)};`)
  ).then(
    () => false,
    (thrown: unknown) => thrown === true,
  );
}

export function dataUrlOf(code: string): string {
  return `data:text/javascript,${encodeURIComponent(code)}`;
}

/** The arguments of the calls of `require` in a file. A computed one is `undefined`. */
export function requiredBy(source: string): readonly (string | undefined)[] {
  return [...source.matchAll(/(?<![\w$.])require\((?:(["'])([^"']+)\1\))?/g)].map(([, , id]) => id);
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
  const parsed = lexed(source);
  if (parsed === undefined) return undefined;
  const isModule = isModuleSyntax(parsed);
  const format = declaredFormat(file);
  if (
    isModule
      ? format === "commonjs" || lacksNames(source)
      : format === "module" && /\bexports\b|\brequire\(/.test(source)
  )
    return undefined;
  const all = [
    ...parsed[0]
      .filter(({ d }) => d !== -2)
      .map(({ n, d }) => ({ id: n, form: d < 0 ? "static" : "dynamic" })),
    ...(isModule ? [] : requiredBy(source)).map((id) => ({ id, form: "require" })),
  ];
  return all.every((each): each is Import => each.id !== undefined) ? all : undefined;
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
