/** The options with which every command runs esbuild on a user's files, and how its errors are told. */
import path from "node:path";
import { parseArgs } from "node:util";
import type * as Esbuild from "esbuild";

/** The options of esbuild that decide which files are found, and what they are compiled to. */
export const projectOptions = {
  platform: "node",
  target: "node26",
  // By default esbuild prefers the condition "module", which Node.js does not know.
  conditions: ["module-sync", ...processConditions()],
  resolveExtensions: ".tsx .ts .jsx .js .json .mts .mjs .cts .cjs .node".split(" "),
  write: false,
  metafile: true,
  sourcesContent: false,
  logLevel: "silent",
} satisfies Esbuild.BuildOptions;

export type Failure = Pick<Esbuild.BuildFailure, "errors">;

/** Returns the errors of a build, instead of throwing them. */
export function attempt<Result>(build: () => Result): Result | Failure {
  try {
    return build();
  } catch (error) {
    const { errors } = error as Partial<Failure>;
    if (errors === undefined) throw error;
    return { errors };
  }
}

export function compileError(file: string, { errors }: Failure): Error {
  const lines = errors.map(({ location, text }) =>
    location === null
      ? `${file}: ${text}`
      : `${path.resolve(file, "..", location.file)}:${location.line}: ${text}`,
  );
  return new Error(lines.join("\n"));
}

/** The values of `--conditions` with which Node.js runs. */
function processConditions(): readonly string[] {
  const inherited = (process.env["NODE_OPTIONS"] ?? "").match(/(?:[^\s"]|"[^"]*")+/g) ?? [];
  const { values } = parseArgs({
    args: [...inherited.map((word) => word.replaceAll('"', "")), ...process.execArgv],
    options: { conditions: { type: "string", short: "C", multiple: true } },
    strict: false,
  });
  return (values.conditions ?? []).map(String);
}
