/**
 * Compares every exported type with the last release's, and fails if a program could notice the
 * difference. `node --import tsx scripts/compare-types.ts [RELEASE [COMMIT]]` compares another release
 * with this checkout, or with a commit.
 */
import { buildRelease, lastRelease } from "../test/support/last-release.ts";
import { repositoryRoot } from "./checks/source-files.ts";
import { acceptedChanges } from "./config/accepted-changes.ts";
import { prepare } from "./launch/prepare.mjs";
import { breakingChanges } from "./type-changes/breaking-changes.ts";

const [release = lastRelease, commit] = process.argv.slice(2);
if (commit === undefined && (await prepare(repositoryRoot)) !== undefined) process.exit(1);
const found = breakingChanges(
  await buildRelease(release),
  commit === undefined ? repositoryRoot : await buildRelease(commit),
);
const accepted = release === lastRelease && commit === undefined ? acceptedChanges : [];
const problems = [
  ...found.filter((line) => !accepted.includes(line)),
  ...accepted.filter((line) => !found.includes(line)).map((line) => `no longer true: ${line}`),
];

if (problems.length === 0) console.log(`the exported types agree with those of ${release}`);
else {
  console.error(
    `Programs that were written for ${release} may no longer compile:\n  ${problems.join("\n  ")}\n` +
      "Restore these types. If no program can break, say why in scripts/config/accepted-changes.ts.",
  );
  process.exitCode = 1;
}
