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
  if (!isAsked || !/\.[cm]?tsx?$/.test(file) || !/(?:^|[{(,;]|export)\s*@\w/m.test(source))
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
 * Metadata mentions imported names that may be only types. This reads them from their module's
 * namespace, where a missing name is no error.
 */
function withOptionalTypes(code: string): string {
  const { links } = linksOf(code.match(/^import .*$/gm)?.join("\n") ?? "");
  const added = new Set<string>();
  const replaced = code.replace(
    /typeof ([\w$]+) !== "undefined" && \1\b/g,
    (test, local: string) => {
      const at = links.findIndex(({ names }) => (names.get(local) ?? "*") !== "*");
      if (at < 0) return test;
      const { id, names } = links[at]!;
      added.add(`\nimport * as $types${at} from ${JSON.stringify(id)};`);
      return `$types${at}[${JSON.stringify(names.get(local))}]`.padEnd(test.length);
    },
  );
  return replaced + [...added].join("");
}
