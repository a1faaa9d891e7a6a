/**
 * Moves the code of a bundled module into a function.
 *
 * V8 assumes that any top-level `var`, function or import of a module may be assigned again, so
 * optimized code loads and checks it at each use. Within a function it sees which never are, and
 * treats them as constants.
 */
import { parse } from "es-module-lexer";

/** Matches the names that an import statement declares. */
const declared = /[\w$]+(?=\s*[,}]|\s+from\s+")/g;
/** Matches the local names in a list of exports. */
const exported = /(?<=[{,]\s*)[\w$]+/g;

/**
 * Rewrites esbuild's output. Each line of code stays where it is, so its source map still holds.
 * Imports and exports are copied once, so no module may assign an export again.
 */
export function inFunctionScope(code) {
  const [imports, exports] = parse(code);
  const statements = imports.filter(({ type }) => type === "static");
  const textOf = ({ importStart, importEnd }) => code.slice(importStart, importEnd);
  // Other packages' exports stay live, because tools such as tracers replace them.
  const parameters = statements
    .filter(({ specifier }) => specifier.startsWith("."))
    .flatMap((statement) => textOf(statement).match(declared) ?? [])
    .join(", ");

  let body = "";
  let at = 0;
  for (const statement of statements) {
    body += code.slice(at, statement.importStart) + textOf(statement).replace(/[^\n]/g, "");
    at = statement.importEnd;
  }
  // The module ends with one list of exports, if it has any, and the address of its source map.
  const mapAt = code.lastIndexOf("//# sourceMappingURL=");
  const exportsAt = exports[0]?.exportStart ?? mapAt;
  body += code.slice(at, exportsAt);
  const returned = code.slice(exportsAt, mapAt).match(exported) ?? [];
  const results = exports.map((_, index) => `$${index}`);
  return [
    `const [${results.join(", ")}] = (function (${parameters}) {${body}`,
    `return [${returned.join(", ")}];`,
    `})(${parameters});`,
    ...statements.map((statement) => `${textOf(statement)};`),
    `export { ${exports.map(({ name }, index) => `${results[index]} as ${name}`).join(", ")} };`,
    code.slice(mapAt),
  ].join("\n");
}
