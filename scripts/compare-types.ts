/**
 * Compares every exported type with the last release's, and fails if a program could notice the
 * difference. `node --import tsx scripts/compare-types.ts [RELEASE [COMMIT]]` compares another release
 * with this checkout, or with a commit. Without the git history it is skipped, unless `CI_REQUIRE` has `history`.
 */
import { buildRelease, lastRelease, whyNoHistory } from "../test/support/last-release.ts";
import { repositoryRoot } from "./checks/source-files.ts";
import { acceptedChanges } from "./config/accepted-changes.ts";
import { prepare } from "./launch/prepare.mjs";
import { breakingChanges } from "./type-changes/breaking-changes.ts";

const [release = lastRelease, commit] = process.argv.slice(2);
const missing = whyNoHistory();
if (missing !== undefined) {
  const isRequired = process.env["CI_REQUIRE"]?.split(",").includes("history") === true;
  const outcome = isRequired ? "cannot be compared" : "are not compared";
  console.error(
    `the exported types ${outcome} with those of ${release} (needs history: ${missing})`,
  );
  process.exit(isRequired ? 1 : 0);
}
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
