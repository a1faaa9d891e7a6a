/** How a new project depends on the package that runs: from wherever that was installed. */
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

const name = "latticework";
const root = fileURLToPath(new URL("../../..", import.meta.url));
const fromRegistry = /\/-\/[^/]+\.tgz$/;

interface InstalledPackages {
  readonly packages: Readonly<Record<string, { readonly resolved?: string }>>;
}

/**
 * The dependency specifier that installs this package into `folder` from the same source as the
 * running copy.
 * @param version the running copy's version
 */
export function ownSource(folder: string, version: string): string {
  const modules = path.dirname(path.resolve(root));
  const lockfile = path.join(modules, ".package-lock.json");
  // This is a linked clone, or an installation with no record of its origin, such as a global one.
  if (path.basename(modules) !== "node_modules" || !existsSync(lockfile)) {
    return fileFrom(folder, root);
  }
  const { packages } = JSON.parse(readFileSync(lockfile, "utf8")) as InstalledPackages;
  const resolved = packages[`node_modules/${name}`]?.resolved;
  if (resolved === undefined || fromRegistry.test(resolved)) return `^${version}`;
  if (!resolved.startsWith("file:")) return resolved;
  return fileFrom(folder, path.resolve(modules, "..", resolved.slice("file:".length)));
}

function fileFrom(folder: string, target: string): string {
  return `file:${path.relative(folder, target).split(path.sep).join("/")}`;
}
