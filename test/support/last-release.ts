/** Builds the last release, or an earlier one, from the history, for tests in which it meets today's code. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { runNode } from "./run-command.ts";

/** The commits of the releases that store data, by version. */
export const releases = {
  prerelease: "9f73823",
  "0.2.0": "4b9877f",
  "0.3.0": "b709d9a",
  "0.4.0": "1f23734",
} as const;
/** The commit of the release whose nodes form one cluster with today's. */
export const lastRelease = releases["0.4.0"];

/** Resolves with the folder of the package. It is built once, and uses today's dependencies. */
export async function buildRelease(commit: string): Promise<string> {
  const folder = path.join(repositoryRoot, ".cache", "releases", commit);
  if (existsSync(folder)) return folder;
  mkdirSync(path.dirname(folder), { recursive: true });
  const draft = mkdtempSync(`${folder}.`);
  try {
    const archive = path.join(draft, "sources.tar");
    const sources = ["src", "package.json", "tsconfig.json"];
    execFileSync("git", ["archive", "-o", archive, commit, ...sources], {
      cwd: repositoryRoot,
    });
    execFileSync("tar", ["-xf", archive], { cwd: draft });
    const tsc = path.join(repositoryRoot, "node_modules/typescript/bin/tsc");
    await runNode([tsc, "-p", "src", "--noCheck", "--declaration", "false"], { cwd: draft });
    if (!existsSync(folder)) renameSync(draft, folder);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return folder;
}
