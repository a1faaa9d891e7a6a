/** Compiles a user's files one by one, each with its own settings, for the bundles of all commands. */
import { readFileSync } from "node:fs";
import path from "node:path";
import type { BuildOptions } from "esbuild";
import type { TsConfigJson, TsConfigResult } from "get-tsconfig";
import { freeNames, hasRenamed, withoutNameHelper } from "./code-names.ts";
import { withDecoratorMetadata } from "./decorator-metadata.ts";
import { attempt, compileError, projectOptions } from "./esbuild-options.ts";
import { esbuild } from "./load-esbuild.ts";
import { linksOf } from "./module-links.ts";
import { ProjectConfigs } from "./project-configs.ts";
import { isOwn } from "./project-files.ts";
import { ProjectResolver } from "./project-resolver.ts";

/** The helpers into which esbuild compiles the two kinds of decorators. */
const decorates = /\b__decorate(?:Element|Class)\(/;

export interface CompiledFile {
  /** JavaScript, with its source map. */
  readonly code: string;
  /** A `mixed` file has `import` statements, but assigns `module.exports`. */
  readonly format: "module" | "commonjs" | "mixed";
}

type CompileOptions = Pick<BuildOptions, "define" | "keepNames">;

export class ProjectCompiler {
  readonly configs: ProjectConfigs;
  readonly resolver: ProjectResolver;
  readonly #warnings = new Set<string>();

  /** @param warn receives each warning once */
  constructor(warn: (warning: string) => void) {
    const warnOnce = (warning: string): void => {
      if (!this.#warnings.has(warning)) warn(warning);
      this.#warnings.add(warning);
    };
    this.configs = new ProjectConfigs(warnOnce);
    this.resolver = new ProjectResolver(this.configs, warnOnce);
  }

  /**
   * Compiles one file as its configuration says. Its syntax decides whether it is an ES module.
   * @throws Error that names the line that cannot be compiled
   */
  compile(file: string, more: CompileOptions = {}): CompiledFile {
    const [project] = this.configs.of(file);
    const options = project?.config.compilerOptions ?? {};
    const source = readFileSync(file, "utf8");
    const contents = withDecoratorMetadata(source, file, options, this.resolver);
    let compiled = compiledFrom(file, contents, { ...more, tsconfigRaw: tsconfigOf(project) });
    if (this.#lacksReact(file, compiled.code, options))
      compiled = compiledFrom(file, contents, {
        ...more,
        tsconfigRaw: tsconfigOf(project, { jsx: "react-jsx" }),
      });
    const hasDecorators = isOwn(file) && decorates.test(compiled.code) && !decorates.test(source);
    const problem = hasDecorators ? this.#problemOfDecorators(file, project) : undefined;
    if (problem !== undefined) throw new Error(`${file}: ${problem}`);
    return compiled;
  }

  /**
   * Says why the decorators that esbuild has compiled must not run. One that is called as the other
   * kind, or without its metadata, may do nothing, without any error.
   */
  #problemOfDecorators(file: string, project: TsConfigResult | undefined): string | undefined {
    if (project === undefined)
      return (
        "decorators need a tsconfig.json that tells their kind: add one with {} for standard " +
        'decorators, or with { "compilerOptions": { "experimentalDecorators": true } }'
      );
    if (this.configs.incomplete.has(project.path))
      return `decorators need all options of ${project.path}: install the configuration that it extends`;
    const { emitDecoratorMetadata, experimentalDecorators } = project.config.compilerOptions ?? {};
    return emitDecoratorMetadata === true &&
      experimentalDecorators === true &&
      /\.[cm]?tsx?$/.test(file)
      ? "emitDecoratorMetadata needs the package typescript: install version 5 or 6, compile with tsc first, or turn the option off"
      : undefined;
  }

  /** Whether JSX was left to a framework, and so needs the runtime that frameworks import for it. */
  #lacksReact(file: string, code: string, options: TsConfigJson.CompilerOptions): boolean {
    if (!file.endsWith("x") || options.jsx === "react") return false;
    if (!code.includes("React.createElement(") || freeNames(code, ["React"]).length === 0)
      return false;
    const pragma = /@jsxImportSource\s+([^\s*]+)/.exec(readFileSync(file, "utf8"))?.[1];
    const runtime = `${pragma ?? options.jsxImportSource ?? "react"}/jsx-runtime`;
    return this.resolver.fileOf(runtime, file) !== undefined;
  }
}

function compiledFrom(file: string, contents: string, options: BuildOptions): CompiledFile {
  const build = (
    format?: "esm",
    keepNames = options.keepNames ?? false,
  ): { code: string; isModule: boolean } => {
    const { outputFiles, metafile } = esbuild().buildSync({
      ...options,
      ...projectOptions,
      absWorkingDir: path.dirname(file),
      stdin: { contents, sourcefile: path.basename(file), loader: "default", resolveDir: "." },
      ...(format && { format }),
      keepNames,
      supported: { "import-meta": true, "import-attributes": true },
      charset: "utf8",
      sourcemap: "inline",
    });
    const isModule = Object.values(metafile.inputs)[0]!.format === "esm";
    const code = outputFiles[0]!.text;
    if (keepNames) return { code: withoutNameHelper(contents, code), isModule };
    // Keeping names slows every closure down, so only the files that need it pay for it.
    const isUsed = isModule || format === undefined;
    return isUsed && hasRenamed(readFileSync(file, "utf8"), code)
      ? build(format, true)
      : { code, isModule };
  };
  const asModule = attempt(() => build("esm"));
  if ("code" in asModule && asModule.isModule) return { code: asModule.code, format: "module" };
  const asScript = attempt(() => build());
  if ("errors" in asScript) throw compileError(file, "errors" in asModule ? asModule : asScript);
  if (linksOf(asScript.code).links.length > 0) return { code: asScript.code, format: "mixed" };
  return { code: asScript.code, format: "commonjs" };
}

/** The configuration with which esbuild compiles a file. */
function tsconfigOf(
  project: TsConfigResult | undefined,
  more: TsConfigJson.CompilerOptions = {},
): string {
  const isVerbatim = project?.config.compilerOptions?.verbatimModuleSyntax === true;
  const compilerOptions = {
    ...more,
    // A type may be imported like a value, so unused names always go.
    verbatimModuleSyntax: false,
    preserveValueImports: false,
    ...(isVerbatim && { importsNotUsedAsValues: "preserve" }),
  };
  return JSON.stringify({ extends: project?.path, compilerOptions });
}
