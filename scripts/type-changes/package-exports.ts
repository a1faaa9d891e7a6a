/** Reads the exports of a built package from its declaration files. */
import { readFileSync } from "node:fs";
import path from "node:path";
import ts from "typescript";

export interface PackageExport {
  /** The entry point as programs import it, such as `latticework/node`. */
  readonly entry: string;
  /** The declaration file of the entry point. */
  readonly entryFile: string;
  readonly name: string;
  readonly symbol: ts.Symbol;
  /** The text of its declaration and of all unexported ones that it uses, without comments. */
  readonly text: string;
}

const printer = ts.createPrinter({ removeComments: true });

export function packageExports(folder: string): PackageExport[] {
  const { exports } = JSON.parse(readFileSync(path.join(folder, "package.json"), "utf8")) as {
    exports: Record<string, { types: string }>;
  };
  const entries = Object.entries(exports).map(([subpath, { types }]) => ({
    entry: path.posix.join("latticework", subpath),
    entryFile: path.join(folder, types),
  }));
  const files = entries.map(({ entryFile }) => entryFile);
  const options = { module: ts.ModuleKind.NodeNext, types: [], noLib: true };
  const program = ts.createProgram(files, options);
  const checker = program.getTypeChecker();
  const resolve = (symbol: ts.Symbol): ts.Symbol =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  const all = entries.flatMap((place) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(place.entryFile)!)!;
    const symbols = checker.getExportsOfModule(module);
    return symbols.map((symbol) => ({ ...place, name: symbol.name, symbol: resolve(symbol) }));
  });
  const exported = new Set(all.map(({ symbol }) => symbol));
  const dist = path.join(folder, "dist", path.sep);

  const textOf = (root: ts.Symbol): string => {
    const statements = new Set(statementsOf(root));
    const visit = (node: ts.Node): void => {
      const found = ts.isIdentifier(node) ? checker.getSymbolAtLocation(node) : undefined;
      const used = found && resolve(found);
      for (const statement of used && !exported.has(used) ? statementsOf(used) : [])
        if (path.resolve(statement.getSourceFile().fileName).startsWith(dist))
          statements.add(statement);
      ts.forEachChild(node, visit);
    };
    for (const statement of statements) visit(statement);
    return [...statements]
      .map((node) => printer.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile()))
      .join("\n");
  };
  return all.map((each) => ({ ...each, text: textOf(each.symbol) }));
}

/** The statements at the top of a file that declare a symbol. A member has none. */
function statementsOf({ declarations = [] }: ts.Symbol): ts.Node[] {
  return declarations
    .map((node) => (ts.isVariableDeclaration(node) ? node.parent.parent : node))
    .filter((node) => !ts.isSourceFile(node) && ts.isSourceFile(node.parent));
}
