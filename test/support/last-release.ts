/** Builds the last release, or an earlier one, from the history, for tests in which it meets today's code. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { runNode } from "./run-command.ts";

/** The commit of version 0.3.0, whose nodes form one cluster with today's. */
export const lastRelease = "b709d9a";
/** The commit of version 0.2.0, with protocol 9. */
export const earlierRelease = "4b9877f";
/** The commit of the 0.2.0 prerelease, with protocol 8. It was the first to store data. */
export const earliestRelease = "9f73823";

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
