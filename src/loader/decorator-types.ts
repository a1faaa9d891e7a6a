/**
 * Completes the metadata of decorators. TypeScript compiles a single file without its imports, and so
 * writes `Object` for an imported enum or alias. A program of the user's own files knows better, and
 * is quick, because it reads the types of no package.
 */
import { existsSync, readFileSync } from "node:fs";
import { isOwn, needsCompiler } from "./project-files.ts";
import type { ProjectResolver } from "./project-resolver.ts";

/** The parts of the project's own `typescript` that this file uses. */
export interface TypeChecker {
  createSourceFile(file: string, text: string, options: unknown): unknown;
  convertCompilerOptionsFromJson(options: object, folder: string): { options: object };
  createProgram(
    roots: readonly string[],
    options: object,
    host: object,
  ): {
    getSourceFile(file: string): unknown;
    emit(source: unknown, write: (name: string, text: string) => void): void;
  };
}

/** Matches one call of the helper for metadata, and captures its list of types. */
const metadata = /(?<=^\s*__metadata\("design:\w+", \[?)(?!\[).*?(?=\]?\),?$)/gm;
const builtIn = /^(?:String|Number|Boolean|BigInt|Symbol|Array|Function)$/;

/** The files that have been parsed, for as long as their resolver lives. */
const parsedFiles = new WeakMap<ProjectResolver, Map<string, unknown>>();

/** @param compiled the output for `file` alone, with the same `compilerOptions` */
export function withImportedTypes(
  compiled: string,
  { file, compilerOptions }: { readonly file: string; readonly compilerOptions: object },
  typeScript: TypeChecker,
  resolver: ProjectResolver,
): string {
  const own = compiled.match(metadata) ?? [];
  if (!own.some((list) => list.includes("Object"))) return compiled;
  const alone = { ...compilerOptions, noLib: true, types: [], inlineSourceMap: false };
  const { options } = typeScript.convertCompilerOptionsFromJson(alone, ".");
  const program = typeScript.createProgram([file], options, hostOf(typeScript, resolver));
  let whole: readonly string[] = [];
  program.emit(program.getSourceFile(file), (_, text) => (whole = text.match(metadata) ?? []));
  if (whole.length !== own.length) return compiled;
  let listAt = 0;
  return compiled.replace(metadata, (list) => {
    const known = whole[listAt++]!.split(", ");
    const better = (type: string, at: number): string =>
      builtIn.test(known[at] ?? "") ? known[at]! : type;
    return list.split(", ").map(better).join(", ");
  });
}

function hostOf(typeScript: TypeChecker, resolver: ProjectResolver): object {
  const parsed = parsedFiles.get(resolver) ?? new Map<string, unknown>();
  parsedFiles.set(resolver, parsed);
  return {
    getSourceFile(file: string, options: unknown) {
      if (!parsed.has(file) && existsSync(file))
        parsed.set(file, typeScript.createSourceFile(file, readFileSync(file, "utf8"), options));
      return parsed.get(file);
    },
    resolveModuleNameLiterals(ids: readonly { text: string }[], importer: string) {
      const names = ids.map(({ text }) => text);
      return resolver.resolve(names, importer, "import").map(({ file = "" }) => {
        const isTyped = isOwn(file) && needsCompiler(file) && !file.endsWith(".jsx");
        return isTyped ? { resolvedModule: { resolvedFileName: file, extension: ".ts" } } : {};
      });
    },
    getDefaultLibFileName: () => "lib.d.ts",
    getCurrentDirectory: () => "/",
    getCanonicalFileName: (file: string) => file,
    useCaseSensitiveFileNames: () => true,
    getNewLine: () => "\n",
    fileExists: () => false,
    readFile: () => undefined,
  };
}
