/** People have linked to the manual of the last release, and those links keep leading somewhere. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { extractFiles, lastRelease } from "../support/last-release.ts";
import { requires } from "../support/requires.ts";
import { anchorsIn, isBroken } from "./links.ts";

test(
  "every page and heading of the last release can still be linked to",
  requires("history"),
  (t) => {
    const folder = mkdtempSync(path.join(tmpdir(), "manual-"));
    t.after(() => rmSync(folder, { recursive: true }));
    extractFiles(lastRelease, ["docs"], folder);
    const links = readdirSync(path.join(folder, "docs"))
      .filter((name) => name.endsWith(".md"))
      .map((name) => `docs/${name}`)
      .flatMap((page) =>
        [...anchorsIn(path.join(folder, page))].map((anchor) => ({ page, target: page, anchor })),
      );
    assert.ok(links.length > 300);
    assert.deepEqual(
      links
        .filter((link) => isBroken(repositoryRoot, link))
        .map((link) => `${link.page}#${link.anchor}`),
      [],
    );
  },
);
