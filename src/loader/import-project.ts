/** Imports a user's module in production, where only code that needs the compiler waits for it. */
import { Module } from "node:module";
import { fileURLToPath } from "node:url";
import type { Exports } from "./bundled-files.ts";
import { linksNatively, plainFileOf, plainProjectOf } from "./plain-javascript.ts";
import { serverOnly } from "./project-files.ts";
import type { ProjectLoader } from "./project-loader.ts";
import { requireFrom } from "../platform/node/require-from.ts";

/** The modules that have been imported, by URL. */
const modules = new Map<string, Promise<Exports>>();
/** The files that Node.js runs in this process, which must not run again in a bundle. */
const native = new Set<string>();
let loader: ProjectLoader | undefined;

/** Imports a module. Node.js runs the JavaScript that it can run, and the rest is bundled. */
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
  const first = plainFileOf(file, file, "dynamic");
  const plain = first ? plainProjectOf(first) : undefined;
  const isBundled = (each: string): boolean => loader?.hasBundled(each) === true;
  if (plain !== undefined && ![...plain.files].some(isBundled) && (await linksNatively(plain))) {
    for (const each of plain.files) native.add(each);
    return (await import(url)) as Exports;
  }
  const compiling = await import("./project-loader.ts");
  loader ??= new compiling.ProjectLoader({ native });
  return loader.importFile(file);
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
