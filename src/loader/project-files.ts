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

/** Whether a file is JavaScript without JSX, in either format. */
export function isJavaScript(file: string): boolean {
  return /\.[cm]?js$/.test(file);
}

/** Whether a file is a text or a style sheet, which only a bundler can import. */
export function isAsset(file: string): boolean {
  return /\.(?:txt|css)$/.test(file);
}

/** The path of a file without the query of its import, as in `./a.ts?2`. */
export function withoutQuery(key: string): string {
  return key.replace(/(?<=\.\w+)\?[^]*/, "");
}

/** The module format that a file's extension or else the nearest `package.json` declares, if any. */
export function declaredFormat(file: string): string | undefined {
  if (/\.m[jt]s$/.test(file)) return "module";
  if (/\.c[jt]s$/.test(file)) return "commonjs";
  return /"type"\s*:\s*"(module|commonjs)"/.exec(manifestTextOf(file))?.[1];
}

/**
 * Whether a file's default import from CommonJS is always the whole `module.exports`, as in Node.js.
 * In the other files it is `exports.default` if there is one, as `tsc` and bundlers compile them.
 */
export function importsLikeNode(file: string): boolean {
  const format = declaredFormat(file);
  return format === undefined ? isJavaScript(file) && isOwn(file) : format === "module";
}

/** The text of the nearest `package.json`, which is empty if there is none. */
export function manifestTextOf(file: string): string {
  const manifest = manifestOf(file);
  return manifest === undefined ? "" : readFileSync(manifest, "utf8");
}

/** The path of the nearest `package.json`. */
export function manifestOf(file: string): string | undefined {
  return nearest(["package.json"], path.dirname(file));
}

/** The first file with one of these names in a folder or above it, but not above an installed package. */
export function nearest(names: readonly string[], folder: string): string | undefined {
  if (path.basename(folder) === "node_modules") return undefined;
  const found = names.map((name) => path.join(folder, name)).find(existsSync);
  const parent = path.dirname(folder);
  return found ?? (parent === folder ? undefined : nearest(names, parent));
}
