/**
 * The code blocks of the guide, whose pages build one project. A block that begins with a file's name
 * is that file, or as a `diff` changes it. A line with only `…` separates the hunks of a diff.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { typescriptFile } from "../../src/cli/init/template.ts";
import { readBlocks, type Block } from "../support/read-snippets.ts";

const folder = path.join(repositoryRoot, "docs/guide");

export const guidePages = readdirSync(folder)
  .sort()
  .map((name) => ({ name, blocks: readBlocks(path.join(folder, name)) }));

/** The files that a reader has written after `pageCount` pages. */
export function guideFiles(pageCount = guidePages.length): Record<string, string> {
  const files: Record<string, string> = { "tsconfig.json": typescriptFile };
  for (const block of guidePages.slice(0, pageCount).flatMap(({ blocks }) => blocks)) {
    const { name } = block;
    if (name !== undefined) files[name] = textAfter(block, () => files[name] ?? "");
  }
  return files;
}

/** The text of a block's file once the block is applied. `read` returns its text before. */
export function textAfter({ language, code }: Block, read: () => string): string {
  if (language !== "diff") return code;
  const hunks = code.slice(code.indexOf("\n") + 1).split(/^ …\n/m);
  return hunks.reduce((text, hunk) => {
    const parts = text.split(hunk.replaceAll(/^\+.*\n|^./gm, ""));
    assert.equal(parts.length, 2, `this must fit in exactly one place:\n${hunk}`);
    return parts.join(hunk.replaceAll(/^-.*\n|^./gm, ""));
  }, read());
}
