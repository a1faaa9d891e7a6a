/** A folder on the disk for what this process starts. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

/** Gone when this process ends. */
export function ownFolder(): string {
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-bench-"));
  process.once("exit", () => {
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });
  return folder;
}
