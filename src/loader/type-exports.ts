/**
 * Tells the re-export of a type from that of a value that is missing. The compiler sees one file at a
 * time, so it keeps both. In doubt, it is a type.
 */
import { existsSync, readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { freeNames } from "./code-names.ts";
import type { Link, ModuleLinks } from "./module-links.ts";
import { isLatticework, isOwn, needsCompiler } from "./project-files.ts";
import type { ProjectResolver } from "./project-resolver.ts";

/** Whether `file` only passes on its import `local`, and that may be a type. */
export function mayPassOnType(
  { file, parts: { exports, body } }: { readonly file: string; readonly parts: ModuleLinks },
  { id, names }: Link,
  local: string,
  resolver: ProjectResolver,
): boolean {
  const exportedAs = [...exports].filter(([, each]) => each === local).map(([name]) => name);
  if (!needsCompiler(file) || exportedAs.length === 0) return false;
  if (freeNames(body, [local]).length > 0) return false;
  const name = names.get(local)!;
  if (isBuiltin(id) || isLatticework(id)) return /^[A-Z]/.test(name);
  const seen = new Set<string>();
  const mayBeTypeOf = (source: string | undefined): boolean => {
    // A package's types are not at hand. Without its `auth`, a node would serve everybody.
    if (source === undefined || !hasTypesAtHand(source)) return !exportedAs.includes("auth");
    if (seen.has(source)) return false;
    seen.add(source);
    const text = readFileSync(source, "utf8");
    if (needsCompiler(source) ? declaresType(text, name) : documentsType(text, name)) return true;
    const stars = [...text.matchAll(/\bexport\s*(?:type\s*)?\*\s*from\s*["'](.+?)["']/g)];
    return stars.some(([, star]) => mayBeTypeOf(resolver.fileOf(star!, source)));
  };
  return mayBeTypeOf(resolver.fileOf(id, file));
}

/** Whether a file declares its types itself, and not in a `.d.ts` file. */
function hasTypesAtHand(file: string): boolean {
  if (needsCompiler(file)) return true;
  const declarations = file.replace(/\.([cm]?)js$/, ".d.$1ts");
  return isOwn(file) && (declarations === file || !existsSync(declarations));
}

/** A name that the file passes on counts too, because that re-export is checked in its turn. */
function declaresType(typeScript: string, name: string): boolean {
  const source = typeScript.replace(/^\s*\/[*/].*?\*\/|^\s*(?:\/\/|\/?\*\s).*/gm, "");
  const word = wordOf(name);
  const forms = [
    String.raw`\b(?:type|interface|namespace|module|class|enum|import|as)\s+${word}`,
    String.raw`\bexport\s*(?:type\s*)?\{(?:[^}]*[\s,])?${word}`,
    String.raw`\bexport\s*=`,
    ...(name === "default" ? [String.raw`\bexport\s+default\b`] : []),
  ];
  return new RegExp(forms.join("|")).test(source);
}

function documentsType(javaScript: string, name: string): boolean {
  const tag = String.raw`@(?:typedef|callback)\b(?:(?!\*/)[^])*?\s${wordOf(name)}`;
  return new RegExp(tag).test(javaScript);
}

function wordOf(name: string): string {
  return String.raw`${name.replace(/\W/g, "\\$&")}(?![\w$])`;
}
