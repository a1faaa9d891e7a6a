/**
 * Records which nodes belong to a running `latticework dev`, in one small temporary file per port.
 * Other commands use these files to find another node when the one in `--node` has just been
 * killed.
 */
import { readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

interface DevRecord {
  /** The process id of `dev`, used to detect the files that a killed `dev` has left behind. */
  readonly pid: number;
  readonly addresses: readonly string[];
}

/**
 * Records the addresses of this `dev` for other commands. Failures are ignored, since the files are
 * optional.
 * @param own all addresses of this `dev`
 * @param running the addresses of its serving nodes
 */
export function writeDevRecord(own: readonly string[], running: readonly string[]): void {
  for (const address of own) {
    const record: DevRecord = { pid: process.pid, addresses: [address, ...running] };
    try {
      const file = fileOf(address)!;
      // The folder is shared, so never write through a link that another user has put there.
      rmSync(file, { force: true });
      writeFileSync(file, JSON.stringify(record), { flag: "wx", mode: 0o600 });
    } catch {
      continue;
    }
  }
}

export function removeDevRecord(own: readonly string[]): void {
  for (const address of own) {
    if (recordOf(address)?.pid === process.pid) rmSync(fileOf(address)!, { force: true });
  }
}

/**
 * The addresses of all nodes of the `latticework dev` process that owns `address`; empty if there
 * is none.
 */
export function devAddressesOf(address: string): readonly string[] {
  return recordOf(address)?.addresses ?? [];
}

function recordOf(address: string): DevRecord | undefined {
  const file = fileOf(address);
  if (file === undefined) return undefined;
  try {
    if (statSync(file).uid !== userId()) return undefined;
    const record = JSON.parse(readFileSync(file, "utf8")) as DevRecord;
    // Throws if there is no such process.
    process.kill(record.pid, 0);
    return record;
  } catch {
    return undefined;
  }
}

function fileOf(address: string): string | undefined {
  const [, port] = /^ws:\/\/(?:127\.0\.0\.1|localhost):(\d+)$/.exec(address) ?? [];
  if (port === undefined) return undefined;
  return path.join(tmpdir(), `latticework-dev-${userId()}-${port}.json`);
}

/** The user's numeric id. It is 0 on Windows, where each user has a separate temporary folder. */
function userId(): number {
  return process.getuid?.() ?? 0;
}
