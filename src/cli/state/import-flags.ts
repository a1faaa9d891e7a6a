/** The arguments of `latticework state import`. */
import { existsSync, statSync } from "node:fs";
import { UsageError } from "../usage-error.ts";
import type { Invocation } from "../verb.ts";
import type { CsvFlags } from "./csv/csv-file.ts";

export interface ImportFlags extends Partial<CsvFlags> {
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

const csvOnly = [
  "key",
  "column",
  "decimal",
  "null",
  "nullable",
  "apostrophes",
  "encoding",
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
  const stray = csvOnly.find((name) => flags[name] !== undefined);
  if (stray !== undefined && flags.function === undefined)
    throw new UsageError(`--${stray} is for CSV, which also needs --function NAME`);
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
    ...csvOnly,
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
