/** Applies `emitDecoratorMetadata`, which esbuild lacks, with the project's own TypeScript. */
import type { TsConfigJson } from "get-tsconfig";
import { requireFrom } from "../platform/node/require-from.ts";
import { withImportedTypes, type TypeChecker } from "./decorator-types.ts";
import { linksOf } from "./module-links.ts";
import { needsCompiler } from "./project-files.ts";
import type { ProjectResolver } from "./project-resolver.ts";

interface TypeScript extends TypeChecker {
  transpileModule(source: string, options: object): { outputText: string };
}

/**
 * Returns the source with its decorators compiled, if it has any, the options ask for metadata, and
 * TypeScript is installed.
 */
export function withDecoratorMetadata(
  source: string,
  file: string,
  options: TsConfigJson.CompilerOptions,
  resolver: ProjectResolver,
): string {
  const isAsked = options.emitDecoratorMetadata === true && options.experimentalDecorators === true;
  if (!isAsked || !/\.[cm]?tsx?$/.test(file) || !/(?:^|[{}(,;]|export)\s*@\w/m.test(source))
    return source;
  const typeScript = typeScriptOf(file);
  if (typeScript === undefined) return source;
  const compilerOptions = {
    experimentalDecorators: true,
    emitDecoratorMetadata: true,
    useDefineForClassFields: options.useDefineForClassFields ?? false,
    strictNullChecks: options.strictNullChecks ?? false,
    target: "es2022",
    module: "esnext",
    jsx: "preserve",
    inlineSourceMap: true,
  };
  const fileName = file.replace(/\.[cm]ts$/, ".ts");
  const { outputText } = typeScript.transpileModule(source, { fileName, compilerOptions });
  const typed = withImportedTypes(outputText, { file, compilerOptions }, typeScript, resolver);
  return withOptionalTypes(typed, (id) => !needsCompiler(resolver.fileOf(id, file) ?? ""));
}

function typeScriptOf(file: string): TypeScript | undefined {
  try {
    const found = requireFrom(file)("typescript") as Partial<TypeScript>;
    return found.transpileModule && (found as TypeScript);
  } catch {
    return undefined;
  }
}

/** Gives the type of a package's enum, which only its values tell. */
const enumType = `function $enum$(type) {
  const values = typeof type === "object" ? Object.values(type ?? {}) : [];
  if (values.length === 0) return type;
  if (values.every((value) => typeof value === "string")) return String;
  return values.every((value) => typeof value !== "object" && value in type) ? Number : type;
}`;

/**
 * Metadata mentions imported names that may be only types, or classes that a cycle of imports has not
 * defined yet. This reads them from their module's namespace, where neither is an error.
 * @param isCompiled whether an import leads to JavaScript, whose types are unknown
 */
function withOptionalTypes(code: string, isCompiled: (id: string) => boolean): string {
  const { links } = linksOf(code.match(/^import .*$/gm)?.join("\n") ?? "");
  const added: string[] = [];
  const replaced = code.replace(
    /typeof ([\w$]+) !== "undefined" && \1(?![\w$])((?:\.[\w$]+)*)/g,
    (test, local: string, members: string) => {
      const link = links.find(({ names }) => names.has(local));
      if (link === undefined) return test;
      const name = link.names.get(local)!;
      const [read, all] = [`$type${added.length}$`, `$types${added.length}$`];
      const value = (name === "*" ? all : `${all}[${JSON.stringify(name)}]`) + members;
      added.push(`\nimport * as ${all} from ${JSON.stringify(link.id)};
        function ${read}() { try { return ${isCompiled(link.id) ? `$enum$(${value})` : value}; } catch {} }`);
      return `${read}()`.padEnd(test.length);
    },
  );
  return added.length === 0 ? replaced : `${replaced}${added.join("")}\n${enumType}`;
}
