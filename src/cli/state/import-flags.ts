/** The arguments of `latticework state import`. */
import { existsSync, statSync } from "node:fs";
import { UsageError } from "../usage-error.ts";
import type { Invocation } from "../verb.ts";
import type { RowFlags } from "./tabular/row-flags.ts";

export interface ImportFlags extends Partial<RowFlags> {
  readonly path: string;
  readonly dryRun?: boolean;
  readonly strict?: boolean;
  readonly rejects?: string;
  readonly timers?: boolean;
  readonly fromVersion?: readonly string[];
  readonly replace?: string | true;
  readonly prune?: boolean;
  readonly yes?: boolean;
}

const rowsOnly = [
  "key",
  "column",
  "decimal",
  "null",
  "nullable",
  "apostrophes",
  "backslashes",
] as const;

/** @throws UsageError */
export function importFlagsOf({ options, words: [path] }: Invocation): ImportFlags {
  const flags = options as Omit<ImportFlags, "path">;
  const { replace, rejects } = flags;
  if (path === undefined) {
    if (typeof replace !== "string")
      throw new UsageError("name the file to import, or - for standard input");
    // In `--replace FILE`, the file was taken for the optional time.
    return importFlagsOf({ options: { ...options, replace: true }, words: [replace] });
  }
  if (path !== "-" && !existsSync(path)) throw new UsageError(`there is no file ${path}`);
  if (rejects !== undefined && isSameFile(path, rejects))
    throw new UsageError("--rejects would overwrite the file to import: name another");
  const stray = rowsOnly.find((name) => flags[name] !== undefined);
  if (stray !== undefined && flags.function === undefined)
    throw new UsageError(`--${stray} is for the rows of a table, which also need --function NAME`);
  return { ...flags, path };
}

function isSameFile(...paths: readonly string[]): boolean {
  const [a, b] = paths.map((path) => statSync(path, { bigint: true, throwIfNoEntry: false }));
  return a?.isFile() === true && a.ino === b?.ino && a.dev === b.dev;
}

/** The arguments that run the same import again, for real. */
export function wordsOf(flags: ImportFlags): readonly string[] {
  const names = [
    "function",
    ...rowsOnly,
    "encoding",
    "fromVersion",
    "rejects",
    "strict",
    "prune",
    "yes",
    "replace",
  ] as const;
  const given = names.flatMap((name) => {
    const flag = name === "fromVersion" ? "--from-version" : `--${name}`;
    return [flags[name] ?? []]
      .flat()
      .flatMap((value) => (typeof value === "string" ? [flag, value] : [flag]));
  });
  return [
    "state",
    "import",
    flags.path,
    ...given,
    ...(flags.timers === false ? ["--no-timers"] : []),
  ];
}
