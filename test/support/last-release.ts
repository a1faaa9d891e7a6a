/** Builds the last release, or an earlier one, from the history, for tests in which it meets today's code. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { withLock } from "../../scripts/launch/lock.mjs";
import { runNode } from "./run-command.ts";

/** The commits of the releases that store data, by version. */
export const releases = {
  prerelease: "9f73823",
  "0.2.0": "4b9877f",
  "0.3.0": "b709d9a",
  "0.4.0": "1f23734",
  "0.5.0": "a583df6",
  "0.6.0": "738a4dfa",
} as const;
/** The commit of the release whose nodes form one cluster with today's. */
export const lastRelease = releases["0.6.0"];

const compiler = path.join(repositoryRoot, "node_modules/typescript-native/bin/tsc");

/** Resolves with the folder of the package. It is built once, and uses today's dependencies. */
export async function buildRelease(commit: string): Promise<string> {
  const folder = path.join(repositoryRoot, ".cache", "packages", commit);
  await withLock(
    `${folder}.lock`,
    () => undefined,
    async () => {
      if (existsSync(folder)) return;
      const draft = `${folder}.draft`;
      rmSync(draft, { recursive: true, force: true });
      mkdirSync(draft);
      const sources = ["src", "scripts", "package.json", "tsconfig.json"];
      execFileSync("git", ["archive", "-o", path.join(draft, "sources.tar"), commit, ...sources], {
        cwd: repositoryRoot,
      });
      execFileSync("tar", ["-xf", "sources.tar"], { cwd: draft });
      await runNode([compiler, "-p", "src", "--noCheck"], { cwd: draft });
      const bundler = path.join(draft, "scripts/bundle.mjs");
      if (existsSync(bundler)) await runNode([bundler], { cwd: draft });
      renameSync(draft, folder);
    },
  );
  return folder;
}
