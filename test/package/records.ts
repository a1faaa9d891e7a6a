/** Puts the record of a release together: its pages and examples from the git history, and its folder in `test/released`. */
import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { extractFiles, firstRelease, releases } from "../support/last-release.ts";
import { readBlocks } from "../support/read-snippets.ts";
import { textAfter } from "./read-guide.ts";

export interface ReleaseRecord {
  readonly version: string;
  readonly commit: string;
  /** Names in `docs/`, separated by spaces. The code of pages that are joined by `+` shares the first one's folder. */
  readonly pages: string;
  /** Names in `examples/`, separated by spaces. */
  readonly examples: string;
  /** How many test files the record has, without those of the ticket shop. */
  readonly testFileCount: number;
  /** How many tests the ticket shop has, if it is among the examples. */
  readonly shopTestCount?: number;
}

export const records: readonly ReleaseRecord[] = [
  {
    version: "0.1.0",
    commit: firstRelease,
    pages: "README calls errors functions getting-started operations testing",
    examples: "cart cron flights leaderboard rate-limiter saga session",
    testFileCount: 22,
  },
  {
    version: "0.2.0",
    commit: releases["0.2.0"],
    pages:
      "README across-keys backup browsers calls connectors documents functions getting-started " +
      "http identity networks operations serverless storage tasks testing webhooks",
    examples:
      "board cart chat cron field-notes flights leaderboard notes orders rate-limiter redeliver " +
      "room saga serve-page.ts session style.css trace",
    testFileCount: 11,
  },
  {
    version: "0.3.0",
    commit: releases["0.3.0"],
    pages:
      "across-keys billing browsers bucket documents functions+long-work+timers+versions tables " +
      "task-recipes tasks transactions",
    examples: "chat leaderboard serve-page.ts",
    testFileCount: 7,
  },
  {
    version: "0.4.0",
    commit: releases["0.4.0"],
    pages:
      "across-keys browsers+react calls data-changes from-sql guide identity live object-stores " +
      "tables tasks testing unique-values",
    examples: "realworld tracker",
    testFileCount: 12,
  },
  {
    version: "0.5.0",
    commit: releases["0.5.0"],
    pages:
      "README across-keys browsers+react connectors data-changes documents from-sql " +
      "functions+long-work+timers+versions guide http live transactions webhooks",
    examples: "tickets wallet",
    testFileCount: 8,
    shopTestCount: 5,
  },
  {
    version: "0.6.0",
    commit: releases["0.6.0"],
    pages: "README better-auth from-sql functions+long-work+timers+versions guide transactions",
    examples: "tickets tracker",
    testFileCount: 5,
    shopTestCount: 6,
  },
  {
    version: "0.7.0",
    commit: releases["0.7.0"],
    pages: "across-keys better-auth from-sql tables",
    examples: "tickets",
    testFileCount: 5,
    shopTestCount: 6,
  },
];

/** The folder with the files of a record that its commit does not have. */
export function folderOf({ version }: ReleaseRecord): string {
  return path.join(repositoryRoot, "test/released", version);
}

/** Writes the whole record into `target`. */
export function writeRecord(record: ReleaseRecord, target: string): void {
  const checkout = mkdtempSync(path.join(tmpdir(), "release-"));
  try {
    const examples = record.examples.split(" ").map((name) => `examples/${name}`);
    extractFiles(record.commit, examples, target);
    extractFiles(record.commit, ["README.md", "docs", "test/package"], checkout);
    for (const group of record.pages.split(" ")) {
      const names = group.split("+");
      const pages = names.flatMap((name) => markdownOf(checkout, name));
      writeCode(pages, path.join(target, "pages", names[0]!));
    }
    cpSync(folderOf(record), target, { recursive: true });
  } finally {
    rmSync(checkout, { recursive: true });
  }
}

/** The files of a page: the page itself, or all pages of a folder such as the guide, and its tests. */
function markdownOf(checkout: string, name: string): string[] {
  const page = path.join(checkout, name === "README" ? "" : "docs", name);
  const tests = path.join(checkout, "test/package/pages", `${name}.md`);
  const parts = existsSync(page) ? readdirSync(page).sort() : undefined;
  return [
    ...(parts?.map((part) => path.join(page, part)) ?? [`${page}.md`]),
    ...(existsSync(tests) ? [tests] : []),
  ];
}

/** Writes the TypeScript files that a reader has after these pages. A name with a folder is only an excerpt. */
function writeCode(pages: readonly string[], folder: string): void {
  const files = new Map<string, string>();
  for (const block of pages.flatMap(readBlocks)) {
    const { name = "" } = block;
    if (/^[^/]+\.tsx?$/.test(name))
      files.set(
        name,
        textAfter(block, () => files.get(name)!),
      );
  }
  assert.ok(files.size > 0, `${pages.join(", ")}: there is no code`);
  mkdirSync(folder, { recursive: true });
  for (const [name, code] of files) writeFileSync(path.join(folder, name), code);
}
