/** Makes a bundle refuse the import of a value that is missing, which the bundler often lets pass. */
import { isBuiltin } from "node:module";
import path from "node:path";
import { lexed, linksOf } from "./module-links.ts";
import type { CompiledFile } from "./project-compiler.ts";
import { isLatticework } from "./project-files.ts";
import type { ProjectResolver } from "./project-resolver.ts";
import { mayPassOnType } from "./type-exports.ts";

/** The text of a file as the bundler gets it. */
export interface Source {
  readonly contents: string;
  readonly loader: "ts" | "js" | "default";
}

/** A call of this name marks an imported value, until `withImportChecks` replaces it. */
const needs = "latticeworkNeeds";

/** Matches the attributes of an import that do not change its value, of which the bundler refuses some. */
const idleAttributes = /" (?:with|assert) \{(?! type: "(?:text|bytes)").*\};$/gm;

/** Adds the checks to a compiled file. */
export function checkedSource(
  file: string,
  { code, format }: CompiledFile,
  resolver: ProjectResolver,
): Source {
  // Nothing may be left of a file that has only types, but it is still an ES module.
  const mark = format === "module" && !/\bexports\b/.test(code) ? "\nexport {};" : "";
  const { checks, passesOnTypes } =
    format === "commonjs" ? noChecks : checksOf(file, code, resolver);
  const contents = withAwaitedStars(withoutIdleAttributes(code)) + checks + mark;
  // Only the loader of TypeScript tolerates the re-export of a type. But it takes `a < b, c > (d)` for a call.
  return { contents, loader: passesOnTypes ? "ts" : "js" };
}

const noChecks = { checks: "", passesOnTypes: false };

function withoutIdleAttributes(code: string): string {
  const ends = new Set(lexed(code)?.[0].map(({ e: end }) => end));
  return code.replace(idleAttributes, (match, at: number) => (ends.has(at) ? '";' : match));
}

/** Imports the source of each `export *` first, because a lazy module would not wait for it otherwise. */
function withAwaitedStars(code: string): string {
  const starts = new Set(lexed(code)?.[0].map(({ ss: start }) => start));
  return code.replace(/^export \* from (".*");$/gm, (statement, id: string, start: number) =>
    starts.has(start) ? `import ${id}; ${statement}` : statement,
  );
}

/**
 * Code that uses each imported value under a new name. The bundler takes a missing re-export for a
 * type, but refuses a missing value that is used.
 */
function checksOf(file: string, code: string, resolver: ProjectResolver): typeof noChecks {
  const parts = linksOf(code);
  const links = parts.links.filter(({ type }) => type !== "text" && type !== "bytes");
  // One request for all imports saves one for each.
  resolver.resolve(
    links.map(({ id }) => id).filter((id) => !isBuiltin(id) && !isLatticework(id)),
    file,
    "import",
  );
  let passesOnTypes = false;
  const checks = links.flatMap((link) =>
    [...link.names].map(([local, name]) => {
      const { id } = link;
      if (name === "*") return "";
      const mayBeType = mayPassOnType({ file, parts }, link, local, resolver);
      passesOnTypes ||= mayBeType;
      if (mayBeType) return "";
      const problem = `${path.relative(".", file)}: "${id}" has no export "${name}"`;
      const statement = `import { ${JSON.stringify(name)} as $${local}$ } from ${JSON.stringify(id)};`;
      return `\n${statement} ${needs}($${local}$, ${JSON.stringify(problem)});`;
    }),
  );
  return { checks: checks.join(""), passesOnTypes };
}

/**
 * Replaces the marks of imported values in a bundle. The bundler has checked those of ES modules. The
 * others have become properties, which the node checks as it loads the bundle.
 */
export function withImportChecks(output: string): string {
  const mark = new RegExp(String.raw`${needs}\((.*?), (["'\x60].* has no export .*)\);$`, "gm");
  const copies = output.matchAll(/\b__reExport\d*\(([\w$]+),/g);
  const lastCopies = new Map([...copies].map(({ 1: owner, index }) => [owner, index]));
  return output.replace(mark, (_, value: string, problem: string, index: number) => {
    const refusal = `throw new globalThis.SyntaxError(${problem});`;
    if (value === "void 0") return refusal;
    const [, owner, name] = /^([\w$]+)\.([\w$]+)$/.exec(value) ?? [];
    // In a cycle, an `export *` further down may still add the name.
    if (owner === undefined || (lastCopies.get(owner) ?? 0) > index) return "";
    return `if (${owner} && !("${name!}" in ${owner})) ${refusal}`;
  });
}
