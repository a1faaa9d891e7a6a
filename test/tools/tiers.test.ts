/** Which tests `npm test` leaves to the system tier. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { listTestFiles } from "../../scripts/testing/list-test-files.ts";

test("every layer and every feature with a slow test file keeps a quick one", () => {
  const quick = listTestFiles(repositoryRoot, "quick", []);
  const slow = listTestFiles(repositoryRoot, "system", [".slow."]);
  assert.ok(slow.length > 0);
  const subjectOf = (file: string): string =>
    /^test\/(?:(?:features|runtime)\/)?[^/]+\//.exec(file)?.[0] ?? file;
  const isTested = (subject: string): boolean => quick.some((file) => file.startsWith(subject));
  assert.deepEqual(
    slow.map(subjectOf).filter((subject) => !isTested(subject)),
    [],
  );
});
