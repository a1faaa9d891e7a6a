/** Loads the program with which the manual copies a site's rows. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type { BetterAuthOptions } from "better-auth";
import { transformSync } from "esbuild";
import type { AuthHost } from "latticework/better-auth";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { readSnippets } from "../support/read-snippets.ts";

type CopyUsers = (options: BetterAuthOptions, client: AuthHost) => Promise<void>;

export async function loadCopyUsers(): Promise<CopyUsers> {
  const snippets = readSnippets(path.join(repositoryRoot, "docs/better-auth.md"));
  const { code } = snippets.find(({ name }) => name === "copy-users.ts")!;
  // Inside the repository, the program finds the packages that it imports.
  const cache = path.join(repositoryRoot, ".cache");
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(path.join(cache, "copy-users-"));
  const file = path.join(folder, "copy-users.mjs");
  writeFileSync(file, transformSync(code, { loader: "ts" }).code);
  try {
    return ((await import(pathToFileURL(file).href)) as { copyUsers: CopyUsers }).copyUsers;
  } finally {
    rmSync(folder, { recursive: true });
  }
}
