/**
 * What a process of a test run does: imports its test files, each inside a suite that bears the
 * file's path, so that hooks of a file hold for that file alone and every outcome has a file.
 */
import { appendFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, afterEach, before, describe } from "node:test";
import * as fc from "fast-check";
import { timesName, usedProcessorMs } from "./processor-time.ts";
import { startPromiseTracking } from "./promise-tracking.ts";
import { isUnitTest } from "./tiers.ts";

/** Test files by their path from the root, each to be imported at most once. */
export type TestFiles = Readonly<Record<string, () => Promise<unknown>>>;

/** The environment's name for the folder of notes. */
export const notesVariable = "LATTICEWORK_TEST_NOTES";

/**
 * The note says which of them the process is busy with. It is written anew when a test ends, so that its
 * time tells of progress, and is gone when the process has ended well: one that remains tells who hung,
 * or died.
 */
export function runTestFiles(files: TestFiles, noteName: string): void {
  const folder = process.env[notesVariable] ?? "";
  const noteFile = path.join(folder, noteName);
  const chargeTo = timeKeeper(path.join(folder, timesName));
  const note = (text: string): void => {
    writeFileSync(noteFile, text);
  };
  fc.configureGlobal({ seed: Number(process.env["TEST_SEED"] ?? 1) });
  const stopTracking = startPromiseTracking();
  const imports: Promise<void>[] = [];
  for (const [file, load] of Object.entries(files)) {
    const importFile = async (): Promise<void> => {
      await Promise.allSettled(imports.slice());
      note(file);
      await load();
    };
    void describe(file, () => {
      before(async () => {
        // No test runs beside an import: that blocks the process, and some tests measure time.
        await Promise.allSettled(imports);
        chargeTo(file);
        note(file);
      });
      // Here, because a suite inherits only the hooks that were there before it.
      afterEach(() => {
        note(file);
      });
      const imported = importFile();
      imports.push(imported);
      return imported;
    });
  }
  if (Object.keys(files).every(isUnitTest)) void Promise.allSettled(imports).then(stopTracking);
  after(() => {
    note(`${Object.keys(files).join(" or ")}, which left something open`);
  });
  process.on("beforeExit", () => {
    rmSync(noteFile, { force: true });
  });
}

/** Returns a function that charges the processor time to a file, until its next call or the exit. */
function timeKeeper(timesFile: string): (file: string) => void {
  let [file, chargedMs] = ["(loading)", 0];
  const charge = (): void => {
    const processorMs = usedProcessorMs() - chargedMs;
    appendFileSync(timesFile, `${JSON.stringify({ file, processorMs })}\n`);
    chargedMs += processorMs;
  };
  process.once("beforeExit", charge);
  return (next) => {
    charge();
    file = next;
  };
}
