/** Applies `emitDecoratorMetadata`, which esbuild lacks, with the project's own TypeScript. */
import type { TsConfigJson } from "get-tsconfig";
import { linksOf } from "./module-links.ts";
import { requireFrom } from "../platform/node/require-from.ts";

interface TypeScript {
  transpileModule?(source: string, options: object): { outputText: string };
}

/** Returns the source with its decorators compiled, if it has any and the options ask for metadata. */
export function withDecoratorMetadata(
  source: string,
  file: string,
  options: TsConfigJson.CompilerOptions,
  warn: (warning: string) => void,
): string {
  const isAsked = options.emitDecoratorMetadata === true && options.experimentalDecorators === true;
  if (!isAsked || !/\.[cm]?tsx?$/.test(file) || !/(?:^|[{}(,;]|export)\s*@\w/m.test(source))
    return source;
  const compiled = typeScriptOf(file).transpileModule?.(source, {
    fileName: file.replace(/\.[cm]ts$/, ".ts"),
    compilerOptions: {
      experimentalDecorators: true,
      emitDecoratorMetadata: true,
      useDefineForClassFields: options.useDefineForClassFields ?? false,
      strictNullChecks: options.strictNullChecks ?? false,
      target: "es2022",
      module: "esnext",
      jsx: "preserve",
      inlineSourceMap: true,
    },
  });
  if (compiled !== undefined) return withOptionalTypes(compiled.outputText);
  warn("emitDecoratorMetadata is ignored: install typescript 5 or 6, or compile with tsc first");
  return source;
}

function typeScriptOf(file: string): TypeScript {
  try {
    return requireFrom(file)("typescript") as TypeScript;
  } catch {
    return {};
  }
}

/**
 * Metadata mentions imported names that may be only types, or classes that a cycle of imports has not
 * defined yet. This reads them from their module's namespace, where neither is an error.
 */
function withOptionalTypes(code: string): string {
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
        function ${read}() { try { return ${value}; } catch {} }`);
      return `${read}()`.padEnd(test.length);
    },
  );
  return replaced + added.join("");
}
