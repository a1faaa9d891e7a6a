/**
 * Handles code that depends on where its file is: `__dirname`, `__filename`, `require.resolve`, and
 * `require()` or `import()` of a computed name. esbuild's parser finds them, so strings and comments are
 * left alone. Each becomes a property of a placeholder, which `bindFileUses` then replaces with the
 * file's place on the node (`prelude.ts`).
 */
import path from "node:path";
import type { Location, Metafile, Plugin } from "esbuild";
import type { ProjectFiles } from "./project-files.ts";

/**
 * Marks code that depends on its file's location. The replacement is padded to the same length,
 * which keeps the source map right.
 */
const placeholder = "latticeworkFilePlaceholder";

const spellings = {
  dirname: "__dirname",
  filename: "__filename",
  resolve: "require.resolve",
  require: "require() of a computed name",
  import: "import() of a computed name",
};

export interface FileUse {
  /** The path of the source file, relative to the working directory. */
  readonly file: string;
  readonly what: string;
}

/**
 * The value of esbuild's option `define` that redirects location-dependent names to the
 * placeholder.
 */
export const fileDefines = {
  __dirname: `${placeholder}.dirname`,
  __filename: `${placeholder}.filename`,
  "require.resolve": `${placeholder}.resolve`,
};

/** Log levels that make esbuild warn about `require()` or `import()` of a computed module name. */
export const computedNameMessages = {
  "unsupported-require-call": "warning",
  "unsupported-dynamic-import": "warning",
} as const;

/**
 * An esbuild plugin that prefixes `placeholder` to each `require()` or `import()` of a computed
 * name.
 * @param places their locations, as reported by an earlier build
 */
export function markComputedNames(places: readonly Location[], files: ProjectFiles): Plugin {
  return {
    name: "computed-names",
    setup(build) {
      build.onLoad({ filter: /./, namespace: "file" }, ({ path: file }) => {
        const own = places.filter((place) => path.resolve(place.file) === file);
        if (own.length === 0) return undefined;
        const { contents, loader } = files.sourceOf(file);
        const lines = contents.split(/(?<=[\n\u2028\u2029]|\r(?!\n))/);
        for (const { line, column } of own.sort((one, other) => other.column - one.column)) {
          // esbuild counts columns in bytes.
          const bytes = Buffer.from(lines[line - 1]!);
          const rest = bytes.toString("utf8", column);
          const marked = rest.replace(/^(?:module\.)?(require|import)\b/, `${placeholder}.$1`);
          lines[line - 1] = bytes.toString("utf8", 0, column) + marked;
        }
        return { contents: lines.join(""), loader };
      });
    },
  };
}

/**
 * Replaces each `placeholder` in esbuild's output with a reference to its source file's location,
 * and lists these uses. The source file is taken from the comment that esbuild puts before each
 * module.
 */
export function bindFileUses(
  output: string,
  { inputs }: Metafile,
): { readonly code: string; readonly uses: readonly FileUse[] } {
  const pattern = new RegExp(`^// (.+)$|(typeof )?${placeholder}(?=\\.(\\w+))`, "gm");
  const indexes = new Map<string, number>();
  const uses: FileUse[] = [];
  let file = "";
  const bind = (match: string, comment?: string, test?: string, property?: string): string => {
    if (comment !== undefined) {
      if (Object.hasOwn(inputs, comment)) file = comment;
      return match;
    }
    // An ES module has none of these names, and its test must say so.
    if (test !== undefined && inputs[file]?.format === "esm")
      return "typeof {}".padEnd(match.length);
    uses.push({ file, what: spellings[property as keyof typeof spellings] });
    if (!indexes.has(file)) indexes.set(file, indexes.size);
    return `${test ?? ""}latticeworkFiles[${indexes.get(file)!}]`.padEnd(match.length);
  };
  const bound = output.replace(pattern, bind);
  const files = JSON.stringify([...indexes.keys()]);
  return { code: bound.replace(filesDeclaration, (line) => line.replace("[]", () => files)), uses };
}

/**
 * The bundle's declaration of the source files that refer to their own location, as with
 * `__dirname`. It follows the prelude, and `bindFileUses` fills in the array.
 */
export const filesDeclaration = "const latticeworkFiles = [].map(latticeworkFileAt);";
