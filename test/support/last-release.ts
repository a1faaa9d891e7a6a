/** Reads and builds the releases from the git history, for tests in which they meet today's code. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { withLock } from "../../scripts/launch/lock.mjs";
import { runNode } from "./run-command.ts";

/** The commit of 0.1.0, which stores no data. */
const firstRelease = "a04e1e5";
/** The commits of the releases that store data, by version. */
export const releases = {
  prerelease: "9f73823",
  "0.2.0": "4b9877f",
  "0.3.0": "b709d9a",
  "0.4.0": "1f23734",
  "0.5.0": "a583df6",
  "0.6.0": "738a4dfa",
  "0.7.0": "a6c5568e",
  "0.8.0": "0b4c6fa7",
  "0.9.0": "4b2d4b87",
} as const;
/** The commit of the release before this version. */
export const lastRelease = releases["0.9.0"];
/** The formats that the last release writes. It refuses later ones. */
export const lastFormats = { folder: 7, bucket: 5, backup: 14 };

const compiler = path.join(repositoryRoot, "node_modules/typescript-native/bin/tsc");

/** Says why the releases cannot be read, as in a shallow clone, or returns `undefined` if they can. */
export function whyNoHistory(): string | undefined {
  const question = ["cat-file", "-e", `${firstRelease}^{commit}`];
  return spawnSync("git", question, { cwd: repositoryRoot }).status === 0
    ? undefined
    : `git does not find ${firstRelease}, the commit of the first release; use a full clone`;
}

/** Writes these files and folders of a commit into `folder`, which is made if need be. */
function extractFiles(commit: string, paths: readonly string[], folder: string): void {
  mkdirSync(folder, { recursive: true });
  const archive = path.join(folder, "files.tar");
  execFileSync("git", ["archive", "-o", archive, commit, ...paths], { cwd: repositoryRoot });
  execFileSync("tar", ["-xf", "files.tar"], { cwd: folder });
  rmSync(archive);
}

/**
 * Resolves with the folder of the package. It is built once, and uses today's dependencies, so a
 * package that only old releases import stays among the development dependencies.
 */
export async function buildRelease(commit: string): Promise<string> {
  const folder = path.join(repositoryRoot, ".cache", "packages", commit);
  await withLock(
    `${folder}.lock`,
    () => undefined,
    async () => {
      if (existsSync(folder)) return;
      const draft = `${folder}.draft`;
      rmSync(draft, { recursive: true, force: true });
      extractFiles(commit, ["src", "scripts", "package.json", "tsconfig.json"], draft);
      await runNode([compiler, "-p", "src", "--noCheck"], { cwd: draft });
      const bundler = path.join(draft, "scripts/bundle.mjs");
      if (existsSync(bundler)) await runNode([bundler], { cwd: draft });
      renameSync(draft, folder);
    },
  );
  return folder;
}
