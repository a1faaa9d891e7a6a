/**
 * Loads the declarations of two versions of the package into one program, and pairs the exports
 * whose text has changed.
 *
 * The released declarations are rewritten in memory, so that wherever they mention an exported type,
 * they mean today's. A change then shows once, in the type that has changed, and not in all that use it.
 */
import path from "node:path";
import ts from "typescript";
import { repositoryRoot } from "../checks/source-files.ts";
import { packageExports, type PackageExport } from "./package-exports.ts";

export interface Pair {
  /** Such as `Client`, or `typeof connect` for a value. */
  readonly name: string;
  readonly released: ts.Type;
  readonly current: ts.Type;
}

export interface PairedTypes {
  readonly checker: ts.TypeChecker;
  readonly pairs: readonly Pair[];
  /** A line for each export that is gone, or that no longer takes the type arguments that it took. */
  readonly problems: readonly string[];
  /** Whether the release has declared this itself, rather than a library or today's version. */
  readonly isReleased: (symbol: ts.Symbol) => boolean;
}

/** A released export, and today's export of the same name. */
interface Link {
  readonly released: PackageExport;
  readonly current: PackageExport;
}

type Edit = readonly [from: number, to: number, text: string];

const options: ts.CompilerOptions = {
  strict: true,
  exactOptionalPropertyTypes: true,
  module: ts.ModuleKind.NodeNext,
  lib: ["lib.es2023.d.ts", "lib.esnext.disposable.d.ts"],
  types: ["node"],
  typeRoots: [path.join(repositoryRoot, "node_modules/@types")],
};
/** Begins the name of each function that is added to a file, and whose two parameters are a pair. */
const probePrefix = "pair$";

/** Each folder holds a built package. */
export function pairedTypes(releasedFolder: string, currentFolder: string): PairedTypes {
  const now = packageExports(currentFolder);
  const problems: string[] = [];
  const links = new Map<ts.Symbol, Link>();
  for (const released of packageExports(releasedFolder)) {
    const { entry, name, symbol } = released;
    const current = now.find((each) => each.entry === entry && each.name === name);
    if (current === undefined) problems.push(`${name}: is gone from ${entry}`);
    else if (hasChanged({ released, current }) || !links.has(symbol))
      links.set(symbol, { released, current });
  }

  const host = ts.createCompilerHost(options);
  const dist = path.join(releasedFolder, "dist");
  const isInRelease = (file: string): boolean => path.resolve(file).startsWith(dist + path.sep);
  host.readFile = (file) => {
    // No other class is assignable to one with private members.
    const text = ts.sys
      .readFile(file)
      ?.replaceAll("#private;", (found) => " ".repeat(found.length));
    if (text === undefined || !isInRelease(file)) return text;
    const own = [...links.values()].filter((link) => fileOf(link) === file);
    return rewritten(ts.createSourceFile(file, text, ts.ScriptTarget.Latest), own);
  };
  const files = [...new Set([...links.values()].filter(hasChanged).map(fileOf))];
  const program = ts.createProgram(files, options, host);
  const checker = program.getTypeChecker();
  const pairs: Pair[] = [];
  for (const source of files.map((file) => program.getSourceFile(file)!)) {
    const errors = program.getSemanticDiagnostics(source);
    for (const probe of source.statements.filter(ts.isFunctionDeclaration)) {
      if (probe.name?.text.startsWith(probePrefix) !== true) continue;
      const [released, current] = probe.parameters.map(({ type }) => type!);
      const name = current!.getText().replace(/<.*/s, "");
      if (errors.some(({ start = 0 }) => start >= current!.pos && start < current!.end))
        problems.push(`${name}: no longer takes the same type arguments`);
      else {
        const typeOf = (node: ts.TypeNode): ts.Type => checker.getTypeFromTypeNode(node);
        pairs.push({ name, released: typeOf(released!), current: typeOf(current!) });
      }
    }
  }
  const isReleased = ({ declarations = [] }: ts.Symbol): boolean =>
    declarations.some((node) => isInRelease(node.getSourceFile().fileName));
  return { checker, pairs, problems, isReleased };
}

function hasChanged({ released, current }: Link): boolean {
  return released.text !== current.text;
}

function fileOf({ released }: Link): string {
  return released.symbol.declarations![0]!.getSourceFile().fileName;
}

/** Renames the file's exports, imports today's in their place, and adds the functions that pair them. */
function rewritten(source: ts.SourceFile, links: readonly Link[]): string {
  const edits = methodEdits(source);
  const lines: string[] = [];
  for (const link of links) {
    const { name, symbol } = link.released;
    for (const declaration of symbol.declarations!) {
      const { end } = ts.getNameOfDeclaration(declaration)!;
      edits.push([end, end, "$released"]);
    }
    const from = JSON.stringify(link.current.entryFile.replace(/\.d\.ts$/, ".js"));
    lines.push(`import { ${name} as ${symbol.name} } from ${from}; export { ${symbol.name} };`);
    for (const signature of hasChanged(link) ? signaturesFor(symbol) : [])
      lines.push(`declare function ${probePrefix}${lines.length}${signature}: void;`);
  }
  let { text } = source;
  for (const [from, to, inserted] of edits.sort(([a], [b]) => b - a))
    text = text.slice(0, from) + inserted + text.slice(to);
  return [text, ...lines].join("\n");
}

/** The signatures that pair an export as a value, as a type, and as a type with its defaults. */
function signaturesFor({ name, flags, declarations }: ts.Symbol): string[] {
  const ofValue = `(a: typeof ${name}$released, b: typeof ${name})`;
  const values = flags & ts.SymbolFlags.Value ? [ofValue] : [];
  if (!(flags & ts.SymbolFlags.Type)) return values;
  const all = declarations!.flatMap((node) =>
    ts.getEffectiveTypeParameterDeclarations(node as ts.DeclarationWithTypeParameters),
  );
  const required = all.filter((parameter) => parameter.default === undefined);
  const types = (required.length < all.length ? [all, required] : [all]).map((parameters) => {
    const list = (texts: readonly string[]) => (texts.length > 0 ? `<${texts.join(", ")}>` : "");
    const declared = list(parameters.map((each) => each.getText().replace(/^(in |out )+/, "")));
    const given = list(parameters.map((each) => each.name.text));
    return `${declared}(a: ${name}$released${given}, b: ${name}${given})`;
  });
  return [...values, ...types];
}

/** Turns methods into properties, because TypeScript overlooks that a method accepts less than it did. */
function methodEdits(source: ts.SourceFile): Edit[] {
  const edits: Edit[] = [];
  const isMethod = (node?: ts.Node) =>
    node !== undefined && (ts.isMethodSignature(node) || ts.isMethodDeclaration(node));
  const visit = (node: ts.Node): void => {
    ts.forEachChild(node, visit);
    if (!ts.isInterfaceDeclaration(node) && !ts.isTypeLiteralNode(node) && !ts.isClassLike(node))
      return;
    const members: readonly (ts.TypeElement | ts.ClassElement)[] = node.members;
    for (const [at, member] of members.entries()) {
      const name = member.name?.getText(source);
      if (!isMethod(member)) continue;
      const isOverload = (other = at): boolean => members[other]?.name?.getText(source) === name;
      const { end } = member.questionToken ?? member.name;
      edits.push(isOverload(at - 1) ? [member.getStart(source), end, ""] : [end, end, ": {"]);
      if (!isOverload(at + 1)) edits.push([member.end, member.end, "};"]);
    }
  };
  visit(source);
  return edits;
}
