/** Imports a user's module in production, where nothing is transpiled that Node.js can load. */
import { createRequire, Module } from "node:module";
import { fileURLToPath } from "node:url";
import { isError } from "../../model/any-realm.ts";

type Exports = Readonly<Record<string, unknown>>;

/** The errors with which Node.js refuses code that is written for a bundler. */
const refusals = new Set([
  "MODULE_NOT_FOUND",
  "ERR_MODULE_NOT_FOUND",
  "ERR_INVALID_MODULE_SPECIFIER",
  "ERR_PACKAGE_IMPORT_NOT_DEFINED",
  "ERR_PACKAGE_PATH_NOT_EXPORTED",
  "ERR_UNSUPPORTED_DIR_IMPORT",
  "ERR_UNKNOWN_FILE_EXTENSION",
  "ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX",
  "ERR_IMPORT_ATTRIBUTE_MISSING",
  "ERR_IMPORT_ASSERTION_TYPE_MISSING",
]);

/** The modules that have been imported, by URL, so that each is transpiled at most once. */
const modules = new Map<string, Promise<Exports>>();

/** Imports a module with Node's own loader or, if that refuses it, with the loader of `dev`. */
export async function importProject(url: string): Promise<Exports> {
  if (!modules.has(url)) modules.set(url, load(url));
  try {
    return await modules.get(url)!;
  } catch (error) {
    modules.delete(url);
    throw error;
  }
}

async function load(url: string): Promise<Exports> {
  emptyServerOnly(url);
  try {
    return (await import(url)) as Exports;
  } catch (error) {
    if (!isRefusal(error, url)) throw error;
    const { ProjectLoader, resolutionsOf } = await import("./project-loader.ts");
    // Code has run before a `require` fails, and must not run again in vain.
    const required = failedRequire(error as Error);
    if (required && !Object.values(resolutionsOf(...required)).some(Boolean)) throw error;
    return new ProjectLoader(fileURLToPath(url)).load();
  }
}

/** Marks the package `server-only` as loaded, because it throws outside a framework. */
function emptyServerOnly(url: string): void {
  try {
    const installed = createRequire(url);
    const file = installed.resolve("server-only");
    installed.cache[file] ??= Object.assign(new Module(file), { filename: file, loaded: true });
  } catch {
    // The package is not installed.
  }
}

/** The module that a `require` did not find, and the file that asked for it. */
function failedRequire(error: Error & { requireStack?: string[] }): [string, string] | undefined {
  const id = /^Cannot find module '(.+)'/.exec(error.message)?.[1];
  const importer = error.requireStack?.[0];
  return id === undefined || id === "server-only" || importer === undefined
    ? undefined
    : [id, importer];
}

function isRefusal(error: unknown, url: string): boolean {
  if (!isError(error)) return false;
  if (refusals.has((error as NodeJS.ErrnoException).code ?? "")) return true;
  // TypeScript may import a type like a value, and may use `import` in a CommonJS package.
  return error.name === "SyntaxError" && /\.[cm]?ts$/.test(url);
}
