/** Imports a user's module in production, where only code that needs the compiler waits for it. */
import { Module } from "node:module";
import { fileURLToPath } from "node:url";
import { plainFilesOf } from "./plain-javascript.ts";
import { serverOnly } from "./project-files.ts";
import type { ProjectLoader } from "./project-loader.ts";
import type { Exports } from "./project-module.ts";
import { requireFrom } from "../platform/node/require-from.ts";

/** The modules that have been imported, by URL. */
const modules = new Map<string, Promise<Exports>>();
/** The user's files that are left to Node.js, and that the loader must not run again. */
const native = new Set<string>();
let loader: ProjectLoader | undefined;

/** Imports a module with Node's own loader if it is plain JavaScript, or else with that of `dev`. */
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
  const file = fileURLToPath(url);
  emptyServerOnly(url);
  const plain = await plainFilesOf(file);
  // A file that the loader has run must not run again in Node.js.
  const compiled = loader?.sources ?? [];
  if (plain !== undefined && !compiled.some((each) => plain.has(each) && !native.has(each))) {
    for (const each of plain) native.add(each);
    return (await import(url)) as Exports;
  }
  const compiling = await import("./project-loader.ts");
  loader ??= new compiling.ProjectLoader({ native });
  return loader.import(file);
}

/** Marks the package `server-only` as loaded, because it throws outside a framework. */
function emptyServerOnly(url: string): void {
  try {
    const installed = requireFrom(url);
    const file = installed.resolve(serverOnly);
    installed.cache[file] ??= Object.assign(new Module(file), { filename: file, loaded: true });
  } catch {
    // The package is not installed.
  }
}
