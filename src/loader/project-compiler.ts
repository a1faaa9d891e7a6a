/**
 * Resolves and compiles a user's files with esbuild. `dev`, `start`, `ctx.compute` and `deploy` all
 * ask this class, so they run the same code. It is synchronous, because `require` is.
 */
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import type * as Esbuild from "esbuild";
import type { TsConfigResult } from "get-tsconfig";
import { withDecoratorMetadata } from "./decorator-metadata.ts";
import { esbuild } from "./load-esbuild.ts";
import { linksOf } from "./module-links.ts";
import { mappedPaths, ProjectConfigs } from "./project-configs.ts";
import { isOwn, isPath, needsCompiler } from "./project-files.ts";

/** The options of esbuild that decide which files are found, and what they are compiled to. */
export const projectOptions = {
  platform: "node",
  target: "node20",
  // By default esbuild prefers the condition "module", which Node.js does not know.
  conditions: ["module-sync"],
  resolveExtensions: ".tsx .ts .jsx .js .json .mts .mjs .cts .cjs .node".split(" "),
  write: false,
  metafile: true,
  sourcesContent: false,
  logLevel: "silent",
} satisfies Esbuild.BuildOptions;

/** What to do about an import that leads nowhere. */
export const importAdvice =
  'check its spelling, install its package, or map it in "paths" of the nearest tsconfig.json';

/** The helpers into which esbuild compiles the two kinds of decorators. */
const decorates = /\b__decorate(?:Class|Element)\(/;
const bareWarning =
  "without a tsconfig.json, deploy compiles standard decorators, but dev and start experimental ones: " +
  "add that file, and set experimentalDecorators in it if you need those";

export type ImportKind = "import" | "require";
type Decorators = "standard" | "experimental";

export interface Resolution {
  /** The file that the import stands for, if there is one. */
  readonly file: string | undefined;
  /**
   * The file that esbuild's bundler finds by itself. If `paths` hide an installed package, `deploy`
   * takes this one and the other commands the package, because released projects rely on both.
   */
  readonly bundled: string | undefined;
  readonly isHidden: boolean;
}

export interface CompiledFile {
  /** JavaScript, with its source map unless it is the file's own text. */
  readonly code: string;
  /** A `mixed` file has `import` statements, but assigns `module.exports`. */
  readonly format: "module" | "commonjs" | "mixed";
}

export class ProjectCompiler {
  readonly configs = new ProjectConfigs();
  readonly #warn: (warning: string) => void;
  /** Whether esbuild can read a configuration, by its path. */
  readonly #isReadable = new Map<string, boolean>();
  readonly #warnings = new Set<string>();
  readonly #bareDecorators: Decorators;

  /**
   * @param warn receives each warning once
   * @param bareDecorators the kind of decorators in a file without a configuration. Released
   *   projects rely on `standard` ones under `deploy`, and on `experimental` ones elsewhere.
   */
  constructor(warn: (warning: string) => void, bareDecorators: Decorators = "experimental") {
    this.#bareDecorators = bareDecorators;
    this.#warn = (warning) => {
      if (!this.#warnings.has(warning)) warn(warning);
      this.#warnings.add(warning);
    };
  }

  /** Resolves imports of one file, in their order. */
  resolve(ids: readonly string[], importer: string, kind: ImportKind): readonly Resolution[] {
    const projects = this.#projectsOf(importer);
    const direct = findFiles(ids, importer, kind, { tsconfigRaw: {} });
    const names = projects.length === 0 ? [] : ids.filter((id) => !isPath(id));
    const pathsOf = new Map(names.map((id) => [id, mappedPaths(id, importer, projects)]));
    const mapped = findFiles([...names, ...[...pathsOf.values()].flat()], importer, kind, {});
    return ids.map((id) => {
      const installed = direct.get(id);
      const bundled = mapped.get(id) ?? installed;
      const isHidden = installed !== undefined && bundled !== installed;
      if (isHidden) this.#warn(hiddenWarning(id, bundled!));
      const found = pathsOf.get(id)?.find((each) => mapped.get(each) !== undefined);
      return { file: installed ?? mapped.get(found ?? id), bundled, isHidden };
    });
  }

  /**
   * Compiles one file as its configuration says. Its syntax decides whether it is an ES module.
   * @throws Error that names the line that cannot be compiled
   */
  compile(file: string): CompiledFile {
    if (/\.(?:txt|css)$/.test(file)) return asAsset(file);
    const [project] = this.#projectsOf(file);
    const options = project?.config.compilerOptions ?? {};
    const source = readFileSync(file, "utf8");
    const contents = withDecoratorMetadata(source, file, options, this.#warn);
    const isBare = project === undefined && isOwn(file);
    const tsconfigRaw = tsconfigOf(project, isBare && this.#bareDecorators === "experimental");
    const build = (format?: "esm"): { code: string; isModule: boolean } => {
      const { outputFiles, metafile } = esbuild().buildSync({
        ...projectOptions,
        absWorkingDir: path.dirname(file),
        stdin: { contents, sourcefile: path.basename(file), loader: "default", resolveDir: "." },
        tsconfigRaw,
        ...(format && { format }),
        supported: { "import-meta": true },
        charset: "utf8",
        sourcemap: "inline",
      });
      const isModule = Object.values(metafile.inputs)[0]!.format === "esm";
      const code = outputFiles[0]!.text;
      if (isBare && decorates.test(code) && !decorates.test(source)) this.#warn(bareWarning);
      return { code, isModule };
    };
    const asModule = attempt(() => build("esm"));
    if ("code" in asModule && asModule.isModule) return { code: asModule.code, format: "module" };
    const asScript = attempt(() => build());
    if ("errors" in asScript) throw compileError(file, "errors" in asModule ? asModule : asScript);
    if (linksOf(asScript.code).links.length > 0) return { code: asScript.code, format: "mixed" };
    return { code: needsCompiler(file) ? asScript.code : source, format: "commonjs" };
  }

  /**
   * Whether `name` may be a type of `file`, so that a re-export of it needs no value. A name that the
   * file passes on counts too, because that re-export is checked in its turn.
   */
  mayBeType(name: string, file: string | undefined, seen = new Set<string>()): boolean {
    // The types of compiled code are not at hand, but they begin with a capital.
    if (file === undefined || !needsCompiler(file)) return /^[A-Z]/.test(name) && !isScript(file);
    if (seen.has(file)) return false;
    seen.add(file);
    const source = readFileSync(file, "utf8").replace(/^\s*\/\*[^]*?\*\/|(?:^|\s)\/\/.*/gm, "");
    const word = name.replace(/\W/g, "\\$&");
    const declared = String.raw`(?:declare\s+)?(?:type|interface|namespace|module|(?:abstract\s+)?class|(?:const\s+)?enum)\s+(?:\*\s*as\s+)?${word}(?![\w$])`;
    const listed = String.raw`(?:type\s*)?\{(?:[^}]*[\s,])?${word}\s*[,}]`;
    const asDefault = name === "default" ? String.raw`|default\s+interface\b` : "";
    if (new RegExp(String.raw`\bexport\s*(?:${declared}|${listed}${asDefault})`).test(source))
      return true;
    const stars = [...source.matchAll(/\bexport\s*(?:type\s*)?\*\s*from\s*["'](.+?)["']/g)];
    const others = this.resolve(
      stars.map(([, id]) => id!),
      file,
      "import",
    );
    return others.some((other) => this.mayBeType(name, other.file, seen));
  }

  /** The configurations for a file. One that is invalid or incomplete gets a warning. */
  #projectsOf(file: string): readonly TsConfigResult[] {
    return this.configs.of(file).filter(({ path: tsconfig }) => {
      if (!this.#isReadable.has(tsconfig)) {
        const built = attempt(() =>
          esbuild().buildSync({ ...projectOptions, stdin: { contents: "" }, tsconfig }),
        );
        const lacking =
          "warnings" in built
            ? built.warnings.filter(({ text }) => text.includes("base config"))
            : [];
        for (const { text } of [...built.errors, ...lacking])
          this.#warn(`${tsconfig}: ${text}, so some compiler options are not applied`);
        this.#isReadable.set(tsconfig, built.errors.length === 0);
      }
      return this.#isReadable.get(tsconfig);
    });
  }
}

/** Gives a text or a style sheet the value that the bundler gives it. */
function asAsset(file: string): CompiledFile {
  const value = file.endsWith(".txt") ? readFileSync(file, "utf8") : {};
  return { code: `module.exports = ${JSON.stringify(value)};`, format: "commonjs" };
}

/** The configuration with which esbuild compiles a file. */
function tsconfigOf(project: TsConfigResult | undefined, experimentalDecorators: boolean): string {
  const isVerbatim = project?.config.compilerOptions?.verbatimModuleSyntax === true;
  const compilerOptions = {
    ...(experimentalDecorators && { experimentalDecorators }),
    // A type may be imported like a value, so unused names always go.
    verbatimModuleSyntax: false,
    preserveValueImports: false,
    ...(isVerbatim && { importsNotUsedAsValues: "preserve" }),
  };
  return JSON.stringify({ extends: project?.path, compilerOptions });
}

type FindOptions = Pick<Esbuild.BuildOptions, "tsconfigRaw" | "resolveExtensions">;

/** Finds the files behind imports. In a package, esbuild prefers JavaScript to the source beside it. */
function findFiles(
  ids: readonly string[],
  importer: string,
  kind: ImportKind,
  options: FindOptions,
): ReadonlyMap<string, string | undefined> {
  const found = askBundler(ids, importer, kind, options);
  const doubtful = [...found].filter(
    ([, file]) => file !== undefined && !isOwn(file) && needsCompiler(file),
  );
  const resolveExtensions = [".js", ...projectOptions.resolveExtensions];
  const again = askBundler(
    doubtful.map(([id]) => id),
    importer,
    kind,
    { ...options, resolveExtensions },
  );
  return new Map([...found, ...again]);
}

/**
 * Bundles a module that has only these imports, all optional, and tells esbuild that every file is
 * empty. Its report then lists the files, and none has been read.
 */
function askBundler(
  ids: readonly string[],
  importer: string,
  kind: ImportKind,
  { resolveExtensions: order = projectOptions.resolveExtensions, ...options }: FindOptions,
): ReadonlyMap<string, string | undefined> {
  if (ids.length === 0) return new Map();
  const folder = path.dirname(importer);
  const extensions = [...order, ...ids.map((id) => path.extname(id))].filter((each) =>
    /^(?:\.[\w-]+)?$/.test(each),
  );
  const lines = ids.map((id) => `try { await ${kind}(${JSON.stringify(id)}); } catch {}`);
  const built = attempt(() =>
    esbuild().buildSync({
      ...projectOptions,
      ...options,
      absWorkingDir: folder,
      stdin: { contents: lines.join("\n"), resolveDir: folder },
      bundle: true,
      format: "esm",
      // In packages, esbuild tries no extension at all unless one of them stands for JavaScript.
      resolveExtensions: [...order, ".unused"],
      loader: { ...Object.fromEntries(extensions.map((each) => [each, "empty"])), ".unused": "js" },
    }),
  );
  if (!("metafile" in built)) throw compileError(importer, built);
  const { imports } = built.metafile.inputs["<stdin>"]!;
  return new Map(
    imports.map(({ path: found, external }, at) => [
      ids[at]!,
      external === true
        ? undefined
        : path.resolve(folder, found.replace(/(?<=\.\w+)[?#][^/]*$/, "")),
    ]),
  );
}

/** Whether a file is JavaScript of the user's, and so declares no types. */
function isScript(file: string | undefined): boolean {
  return file !== undefined && isOwn(file) && !existsSync(file.replace(/\.([cm]?)js$/, ".d.$1ts"));
}

function hiddenWarning(id: string, bundled: string): string {
  return `"${id}" is bundled from ${bundled}, but dev and start load the installed package: rename one of them`;
}

type Failure = Pick<Esbuild.BuildFailure, "errors">;

function attempt<Result>(build: () => Result): Result | Failure {
  try {
    return build();
  } catch (error) {
    const { errors } = error as Partial<Failure>;
    if (errors === undefined) throw error;
    return { errors };
  }
}

function compileError(file: string, { errors }: Failure): Error {
  const lines = errors.map(({ location, text }) =>
    location === null
      ? `${file}: ${text}`
      : `${path.resolve(file, "..", location.file)}:${location.line}: ${text}`,
  );
  return new Error(lines.join("\n"));
}
