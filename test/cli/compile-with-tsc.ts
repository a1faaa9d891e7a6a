/** Compiles a small project in place with TypeScript's own compiler, for comparison with the loader. */
import path from "node:path";
import ts from "typescript";

/** What a project needs to run in Node.js, unless it has other options. */
const defaults: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.NodeNext,
  rewriteRelativeImportExtensions: true,
  noLib: true,
  types: [],
};

/** Compiles the folder of `first`, despite type errors, and returns the path of its output. */
export function compileWithTsc(first: string): string {
  const folder = path.dirname(first);
  const host = { ...ts.sys, onUnRecoverableConfigFileDiagnostic: () => undefined };
  const config = path.join(folder, "tsconfig.json");
  const own = ts.getParsedCommandLineOfConfigFile(config, {}, host)?.options;
  const roots = ts.sys.readDirectory(folder, [".ts", ".mts", ".tsx"], ["node_modules"]);
  ts.createProgram(roots, { ...defaults, ...own }).emit();
  return first.replace(/\.([cm]?)ts$/, ".$1js");
}
