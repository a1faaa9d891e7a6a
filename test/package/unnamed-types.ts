/**
 * Finds the types that a user's compiler could not write into a declaration file.
 *
 * With `declaration`, TypeScript writes out the inferred type of everything that a program exports.
 * It names one of our types through an entry point that exports it, but knows only the entry
 * points that the program has loaded. It spells out a type alias that is private to its file. Any
 * other type is an error in the user's project (TS2883, TS4023).
 */
import { readFileSync } from "node:fs";
import path from "node:path";
import ts from "typescript";

/** Returns a line for each such type of the package in `folder`, with a type that needs it. */
export function unnamedTypes(folder: string): string[] {
  const { exports } = JSON.parse(readFileSync(path.join(folder, "package.json"), "utf8")) as {
    exports: Record<string, { types: string }>;
  };
  const entries = Object.values(exports).map(({ types }) => path.join(folder, types));
  return entries.flatMap((entry) => {
    const options = { module: ts.ModuleKind.NodeNext, types: [], noLib: true };
    const program = ts.createProgram([entry], options);
    const loaded = entries.flatMap((file) => program.getSourceFile(file) ?? []);
    const isOurs = (node: ts.Node): boolean =>
      path.resolve(node.getSourceFile().fileName).startsWith(path.join(folder, "dist"));
    const found = search(program.getTypeChecker(), loaded, isOurs);
    return found.map((line) => `${path.basename(entry)}: ${line}`);
  });
}

function search(
  checker: ts.TypeChecker,
  entries: readonly ts.SourceFile[],
  isOurs: (node: ts.Node) => boolean,
): string[] {
  const resolve = (symbol: ts.Symbol): ts.Symbol =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  const exportsOf = (file: ts.SourceFile): ts.Symbol[] =>
    checker.getExportsOfModule(checker.getSymbolAtLocation(file)!).map(resolve);
  const named = new Set(entries.flatMap(exportsOf));
  const reached = new Set(named);
  const found = new Map<ts.Symbol, string>();

  const visit = (node: ts.Node, user: ts.Symbol): void => {
    const name = nameIn(node);
    const referred = name && checker.getSymbolAtLocation(name);
    const symbol = referred && resolve(referred);
    const [declaration] = symbol?.declarations ?? [];
    if (symbol && declaration && isOurs(declaration) && !(symbol.flags & localFlags)) {
      reached.add(symbol);
      const isSpelledOut =
        ts.isTypeAliasDeclaration(declaration) &&
        !exportsOf(declaration.getSourceFile()).includes(symbol);
      // What is inherited, or looked up in a constant, appears without the name of its source.
      const isNeeded = ts.isTypeReferenceNode(node) || ts.isImportTypeNode(node);
      if (isNeeded && !isSpelledOut && !named.has(symbol))
        found.set(symbol, `${user.name} needs ${symbol.name}`);
    }
    ts.forEachChild(node, (child) => visit(child, user));
  };
  for (const symbol of reached)
    for (const declaration of symbol.declarations ?? []) visit(declaration, symbol);
  return [...found.values()];
}

const localFlags = ts.SymbolFlags.TypeParameter | ts.SymbolFlags.FunctionScopedVariable;

/** The name by which a node of a declaration file refers to another declaration, if it does. */
function nameIn(node: ts.Node): ts.Node | undefined {
  if (ts.isTypeReferenceNode(node)) return node.typeName;
  if (ts.isExpressionWithTypeArguments(node)) return node.expression;
  if (ts.isImportTypeNode(node)) return node.qualifier;
  return ts.isTypeQueryNode(node) ? node.exprName : undefined;
}
