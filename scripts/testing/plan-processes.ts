/**
 * Decides which test files share a process. Starting one costs a second or two of loading and compiling,
 * which is more than most files take to run. So unit tests share by default, also in a new folder.
 */
import { isUnitTest } from "./tiers.ts";

/**
 * Each row of folders gets a process, and all other folders share one more. They take about equally
 * long. More processes would be slower, because V8 optimizes the same code again in each.
 */
const rows = [
  ["runtime", "stores", "testing"],
  ["features/bucket", "features/backup", "features/tasks", "connectors", "state"],
  ["features", "react"],
];

/** Unit tests that need a process of their own. */
const unshared = [
  // This test shows what happens before anything has loaded Yjs.
  "test/state/document.test.ts",
  // This test counts the calls of all functions in its process.
  "test/runtime/flight-cost.test.ts",
  // This test replaces the global timers.
  "test/client/http/timing.test.ts",
  // This test causes unhandled rejections.
  "test/features/transactions/loose-work.slow.test.ts",
  // These start a real cluster as they load. Other files block a shared process for so long that its
  // nodes would take each other for dead.
  "test/gateway/admin.test.ts",
  "test/gateway/views.test.ts",
];

/**
 * Tests that run while no other does. They drive an application that keeps the default timeouts,
 * which a busy machine can exceed.
 */
export const solitary = [
  "test/package/tracker.verify.test.ts",
  "test/package/next/tickets.verify.test.ts",
];

/** Tests in these folders run for long. They start early, so that two cores finish together. */
const longest = ["test/simulation/", "test/processes/", "test/proof/", "test/package/"];

/** Returns the test files of each process, in the order in which the processes start. */
export function planProcesses(files: readonly string[]): string[][] {
  const sharing = files.filter(mayShare);
  const alone = files.filter((file) => !mayShare(file)).sort((a, b) => rank(a) - rank(b));
  const rowOf = (file: string): number => rows.findIndex((folders) => isIn(file, folders));
  const shared = [...rows.keys(), -1].map((row) => sharing.filter((file) => rowOf(file) === row));
  return [...alone.map((file) => [file]), ...shared.filter((row) => row.length > 0)];
}

function mayShare(file: string): boolean {
  if (file.startsWith("test/simulation/judges/")) return true;
  const isInFolder = file.split("/").length > 2;
  const isShort = isUnitTest(file) && rank(file) === longest.length;
  return isInFolder && isShort && !unshared.includes(file);
}

function isIn(file: string, folders: readonly string[]): boolean {
  return folders.some((folder) => file.startsWith(`test/${folder}/`));
}

function rank(file: string): number {
  const index = longest.findIndex((folder) => file.startsWith(folder));
  return index === -1 ? longest.length : index;
}
