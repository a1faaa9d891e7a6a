/** Imports a user's module in production, where only code that needs the compiler waits for it. */
import { Module } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Exports } from "./commonjs-files.ts";
import { linksNatively, plainProjectOf, type PlainProject } from "./plain-javascript.ts";
import { serverOnly } from "./project-files.ts";
import type { ProjectLoader } from "./project-loader.ts";
import { requireFrom } from "../platform/node/require-from.ts";

/** The modules that have been imported, by URL. */
const modules = new Map<string, Promise<Exports>>();
/** These two sets are the `NativeFiles` of this process. */
const native = new Set<string>();
const read = new Set<string>();
let loader: ProjectLoader | undefined;

/** Imports a module. Node.js runs the JavaScript that it can run, and the loader of `dev` the rest. */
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
  const plain = plainProjectOf(file);
  if (plain !== undefined && (await runsNatively(plain))) {
    for (const each of plain.files) native.add(each);
    return (await import(url)) as Exports;
  }
  const compiling = await import("./project-loader.ts");
  loader ??= new compiling.ProjectLoader({ production: { native, read } });
  return loader.import(file);
}

async function runsNatively({ files, roots }: PlainProject): Promise<boolean> {
  // A file that the loader has run must not run again in Node.js.
  const isFree = (): boolean =>
    !loader?.sources.some((each) => files.has(each) && !native.has(each));
  if (!isFree()) return false;
  for (const each of files) read.add(each);
  for (const root of roots) if (!(await linksNatively(pathToFileURL(root).href))) return false;
  return isFree();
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
