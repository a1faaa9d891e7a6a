/** What the path of a file says about how it is loaded. */
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";

/** Frameworks keep a file that imports this module out of browsers. On a server it is empty. */
export const serverOnly = "server-only";

/** Whether a file is the user's, and not part of an installed package. */
export function isOwn(file: string): boolean {
  return !file.split(/[\\/]/).includes("node_modules");
}

/** Whether a file is TypeScript or JSX, which only a compiler can read. */
export function needsCompiler(file: string): boolean {
  return /\.(?:[cm]?ts|[jt]sx)$/.test(file);
}

/** Whether an import names this package. A linked copy is outside `node_modules`, but not the user's. */
export function isLatticework(id: string): boolean {
  return /^latticework(?:\/|$)/.test(id);
}

/** Whether an import is a path, and not the name of a package or an alias. */
export function isPath(id: string): boolean {
  return /^\.\.?(?:\/|$)/.test(id) || path.isAbsolute(id);
}

/** The module format that a file's extension or else the nearest `package.json` declares, if any. */
export function declaredFormat(file: string): string | undefined {
  if (/\.m[jt]s$/.test(file)) return "module";
  return /\.c[jt]s$/.test(file) ? "commonjs" : packageType(path.dirname(file));
}

function packageType(folder: string): string | undefined {
  const manifest = path.join(folder, "package.json");
  if (existsSync(manifest))
    return /"type"\s*:\s*"(module|commonjs)"/.exec(readFileSync(manifest, "utf8"))?.[1];
  const parent = path.dirname(folder);
  return parent === folder ? undefined : packageType(parent);
}
