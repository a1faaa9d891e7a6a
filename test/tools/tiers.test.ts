/** Which tests `npm test` leaves to the system tier. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { costlyFiles } from "../../scripts/testing/costly-files.ts";
import { listTestFiles } from "../../scripts/testing/list-test-files.ts";

test("every costly file exists, and runs in the system tier", () => {
  const system = listTestFiles(repositoryRoot, "system", []);
  assert.deepEqual(
    costlyFiles.filter((file) => !system.includes(file)),
    [],
  );
});

test("every layer and every feature with a costly file keeps a quick one", () => {
  const quick = listTestFiles(repositoryRoot, "quick", []);
  const subjectOf = (file: string): string =>
    /^test\/(?:(?:features|runtime)\/)?[^/]+\//.exec(file)?.[0] ?? file;
  const isTested = (subject: string): boolean => quick.some((file) => file.startsWith(subject));
  assert.deepEqual(
    costlyFiles.map(subjectOf).filter((subject) => !isTested(subject)),
    [],
  );
});
