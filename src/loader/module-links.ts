/** Reads the imports and exports of a module that a compiler has printed, so in a regular form. */
import { isBuiltin } from "node:module";
import { parse } from "es-module-lexer/minimal";

/** One `import` or `export *` statement. */
export interface Link {
  readonly id: string;
  /** The imported names, by the local names that they get. A namespace has the name `*`. */
  readonly names: ReadonlyMap<string, string>;
  /** The attribute `type`, such as `json`. */
  readonly type: string | undefined;
}

export interface ModuleLinks {
  readonly links: readonly Link[];
  /** The local names, by the names under which they are exported. */
  readonly exports: ReadonlyMap<string, string>;
  /** The code without these statements. */
  readonly body: string;
}

/** The function that replaces `import()`. Its name is as long as that keyword. */
export const importName = "__load";

const specifier = /("(?:\\.|[^"\\])*"|[^\s,{}]+)(?: as ("(?:\\.|[^"\\])*"|[^\s,{}]+))?/g;

/** The attributes after the name of a module. The lexer does not know their older keyword, `assert`. */
const attributes = /(?: (?:with|assert) \{(?:[^}]*?\btype: "(\w+)")?[^}]*\})?/y;

export function linksOf(code: string): ModuleLinks {
  const [imports, exported] = parse(code);
  const links: Link[] = [];
  let body = "";
  for (const { n: id = "", d: kind, s, e, ss: start } of imports) {
    if (kind !== -1) continue;
    const isExportAll = code.startsWith("export", start);
    const clause = code.slice(start + "import".length, s - 1).replace(/from\s*$/, "");
    attributes.lastIndex = e + 1;
    const [, type] = attributes.exec(code)!;
    const end = attributes.lastIndex;
    links.push({ id, names: isExportAll ? new Map() : importedNames(clause), type });
    body += code.slice(body.length, start) + blanked(code.slice(start, end));
  }
  body += code.slice(body.length);
  // esbuild gathers all other exports in one last statement.
  const start = body.lastIndexOf("export {", exported[0]?.s ?? 0);
  if (exported.length === 0 || start < 0) return { links, exports: new Map(), body };
  const end = body.indexOf("}", exported.at(-1)!.e) + 1;
  const exports = new Map(pairsOf(body.slice(start + "export".length, end)));
  return {
    links,
    exports,
    body: body.slice(0, start) + blanked(body.slice(start, end)) + body.slice(end),
  };
}

/** Any JavaScript, with `importName` in place of each `import()` that is not of a built-in module. */
export function withImportName(source: string): string {
  let text = "";
  for (const { d: kind, n: id = "", ss: start } of lexed(source)?.[0] ?? [])
    if (kind >= 0 && !isBuiltin(id)) text += source.slice(text.length, start) + importName;
  return text + source.slice(text.length);
}

/** The imports and exports of any JavaScript, or `undefined` if the lexer cannot read it. */
export function lexed(source: string): ReturnType<typeof parse> | undefined {
  try {
    return parse(source);
  } catch {
    return undefined;
  }
}

/** Whether JavaScript has the syntax of an ES module. */
export function isModuleSyntax([imports, exports]: ReturnType<typeof parse>): boolean {
  return exports.length > 0 || imports.some(({ d }) => d < 0);
}

function importedNames(clause: string): Map<string, string> {
  const [, first, rest = ""] = /^\s*([^\s,{*]+)?(.*)$/s.exec(clause)!;
  return new Map([...(first === undefined ? [] : [[first, "default"] as const]), ...pairsOf(rest)]);
}

/** Turns `{ a as b, c }` into `[b, a]` and `[c, c]`. */
function pairsOf(list: string): (readonly [string, string])[] {
  return [...list.matchAll(specifier)].map(([, from = "", to = from]) => [
    nameOf(to),
    nameOf(from),
  ]);
}

function nameOf(text: string): string {
  return text.startsWith('"') ? (JSON.parse(text) as string) : text;
}

function blanked(text: string): string {
  return text.replace(/[^\n]/g, " ");
}
