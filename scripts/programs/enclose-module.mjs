/**
 * Moves the body of a bundle into a function. V8 assumes that a module's imports, exports, functions
 * and `var`s may change, and so loads and checks them at every use. Inside a function it sees that
 * they do not, and compiles them as constants.
 *
 * Imports and exports become copies, so the source must have no `export let`. Code keeps its lines,
 * which keeps the source map valid.
 */
import ts from "typescript";

/** @param code a module as esbuild prints it, without a top-level `await` */
export function encloseModule(code) {
  const { statements } = ts.createSourceFile("bundle.js", code, ts.ScriptTarget.Latest);
  const textOf = ({ pos, end }) => code.slice(pos, end);
  const isLink = (node) => ts.isImportDeclaration(node) || ts.isExportDeclaration(node);
  const links = statements.filter(isLink);
  const body = statements.map((node) =>
    isLink(node) ? textOf(node).replace(/./g, "") : textOf(node),
  );
  // What comes from other packages stays live, so that tools can still patch it.
  const imported = links
    .filter((link) => link.moduleSpecifier?.text.startsWith("."))
    .flatMap((link) => link.importClause?.namedBindings?.elements ?? [])
    .map(({ name }) => name.text);
  const exported = links
    .flatMap((link) => (link.moduleSpecifier ? [] : link.exportClause.elements))
    .map(({ name, propertyName = name }) => propertyName.text);
  const inputs = imported.join(", ");
  const outputs = [...new Set(exported)].filter((name) => !imported.includes(name)).join(", ");
  // The minifier of Next.js would inline a direct call, and lose some of its arguments.
  return [
    `const { ${outputs} } = Reflect.apply((function (${inputs}) {${body.join("")}`,
    `return { ${outputs} };`,
    `}), undefined, [${inputs}]);`,
    links.map(textOf).join("") + code.slice(statements.end),
  ].join("\n");
}
