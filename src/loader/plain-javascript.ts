/**
 * Tells, before any code runs and without the compiler, whether Node.js can load a file with all that
 * it imports, and finds the same files as the compiler.
 */
import { existsSync, readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { isModuleSyntax, lexed } from "./module-links.ts";
import {
  declaredFormat,
  isJavaScript,
  isLatticework,
  isOwn,
  isPath,
  needsCompiler,
} from "./project-files.ts";
import { requireFrom } from "../platform/node/require-from.ts";

export interface PlainProject {
  /** The first file, and the user's files that it may load. */
  readonly files: ReadonlySet<string>;
  /** The first file and those that are loaded lazily, which `linksNatively` must try. */
  readonly roots: ReadonlySet<string>;
}

export interface PlainImport {
  /** Is `undefined` if the name is computed. */
  readonly id: string | undefined;
  readonly form: "static" | "dynamic" | "require";
  /** The text of a static import up to the name of the module. */
  readonly clause: string;
  /** The file behind the import, or an empty text if only Node.js can tell. Modules of the platform have none. */
  readonly file?: string | undefined;
}

/** Matches the end of a name that Node.js cannot import by itself, or only with an attribute. */
const compiledName = /\.(?:[cm]?ts|[jt]sx|json)["'`]/;

/** Returns `undefined` if one of the files may need the compiler. */
export function plainProjectOf(
  first: string,
  importsOf = plainImportsOf,
): PlainProject | undefined {
  const files = new Set([first]);
  const roots = new Set([first]);
  for (const importer of files) {
    const imports = importsOf(importer);
    if (imports === undefined) return undefined;
    for (const { file = "", form } of imports) {
      if (file === "" || !isOwn(file)) continue;
      files.add(file);
      if (form !== "static") roots.add(file);
    }
  }
  return { files, roots };
}

/**
 * Whether Node.js finds the static imports of a project's ES modules, and their names. None of them runs,
 * because the module that is imported before them throws. Each CommonJS file among them leaves an empty
 * module in the cache of `require`, in which Node.js runs it later.
 */
export async function linksNatively({ roots }: PlainProject): Promise<boolean> {
  for (const root of roots) {
    if (moduleExportsOf(root) === undefined) continue;
    // Node.js would write to standard error if the thrown value were no object.
    const code = `import "data:text/javascript,throw { isLinked: true }"; import ${JSON.stringify(pathToFileURL(root).href)};`;
    const url = `data:text/javascript,${encodeURIComponent(code)}`;
    const thrown: unknown = await import(url).catch((error: unknown) => error);
    if (!Object.hasOwn(Object(thrown) as object, "isLinked")) return false;
  }
  return true;
}

/** The names that a file exports itself, or `undefined` if it is no ES module. */
export function moduleExportsOf(file: string): readonly string[] | undefined {
  if (!/\.m?js$/.test(file)) return undefined;
  const parsed = lexed(readFileSync(file, "utf8"));
  const isModule =
    declaredFormat(file) === "module" || (parsed !== undefined && isModuleSyntax(parsed));
  return isModule ? (parsed?.[1].map(({ n: name }) => name) ?? []) : undefined;
}

/** Lists a file's imports, or returns `undefined` if the file or one of them needs the compiler. */
export function plainImportsOf(file: string): readonly PlainImport[] | undefined {
  const imports = isJavaScript(file) ? writtenImportsOf(file) : [];
  if (imports === undefined) return undefined;
  const found: PlainImport[] = [];
  for (const each of imports) {
    const { id, form } = each;
    const hasFile = id !== undefined && !isBuiltin(id) && !isLatticework(id);
    const target = hasFile ? plainFileOf(id, file, form) : undefined;
    if (hasFile && target === undefined) return undefined;
    found.push({ ...each, file: target });
  }
  return found;
}

/** Lists a file's imports without resolving them, or returns `undefined` if its text needs the compiler. */
function writtenImportsOf(file: string): readonly PlainImport[] | undefined {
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
  const imports = parsed[0]
    .filter(({ d }) => d !== -2)
    .map(({ n: id, d, ss, s }): PlainImport =>
      d < 0
        ? { id, form: "static", clause: source.slice(ss, s) }
        : { id, form: "dynamic", clause: "" },
    );
  // A computed name is left to Node.js, unless the file shows that it may be one for the compiler.
  const computed = parsed[0].filter(({ n: id, d }) => d >= 0 && id === undefined);
  const isOwnName = computed.some(({ s, se }) => /["'`]/.test(source.slice(s, se)));
  if (isOwnName || (computed.length > 0 && compiledName.test(source))) return undefined;
  for (const [, , id] of isModule ? [] : source.matchAll(/(?<![\w$.])require\((["'])([^"']+)\1\)/g))
    imports.push({ id, form: "require", clause: "" });
  return imports;
}

/** Whether an ES module uses a name of CommonJS that it neither declares nor tests for. */
function lacksNames(source: string): boolean {
  const code = source.replace(/^\s*(?:\/\/|\/?\*).*/gm, "");
  const used = new Set(code.match(/(?<![\w$.])(?:require(?=\()|__dirname|__filename)/g));
  return [...used].some(
    (name) => !new RegExp(String.raw`\b${name}\s*=[^=]|typeof ${name}`).test(code),
  );
}

/**
 * The file that Node.js loads for an import, or `undefined` if the compiler may be needed. It is empty
 * for a package that only `import` can resolve, and for what only the user's own hooks may know.
 */
export function plainFileOf(
  id: string,
  importer: string,
  form: PlainImport["form"],
): string | undefined {
  try {
    const file = requireFrom(importer).resolve(id);
    if (!isLoadable(file, form)) return undefined;
    const isFullName = path.extname(id) === path.extname(file);
    if (isFullName || !isPath(id)) return file;
    const hasSource = [".ts", ".tsx"].some((end) => existsSync(file.replace(/\.\w+$/, end)));
    return form !== "require" || hasSource ? undefined : file;
  } catch (error) {
    const isHidden = (error as NodeJS.ErrnoException).code === "ERR_PACKAGE_PATH_NOT_EXPORTED";
    return form === "static" || (form === "dynamic" && isHidden) ? "" : undefined;
  }
}

/** Whether Node.js may be able to load a file. `linksNatively` judges the static imports. */
function isLoadable(file: string, form: PlainImport["form"]): boolean {
  if (form === "static") return !needsCompiler(file);
  // Node.js imports JSON only with an attribute, which `linksNatively` cannot see in an `import()`.
  return isJavaScript(file) || (form === "require" && /\.(?:json|node)$/.test(file));
}
