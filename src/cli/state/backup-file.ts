/**
 * What a backup consists of: a line of JSON for each key, and a manifest that says what belongs to it. In a
 * folder these are two files, of which the manifest is written last; elsewhere the manifest is the last line.
 *
 *     {"function":"cart","key":"alice","image":{"$bytes":"…"}}
 *     {"format":12,"cluster":"shop","keys":1,"bytes":58,"sha256":"…", …}
 */
import { createHash } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { mkdtemp, open, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { storedFormats } from "../../model/version.ts";
import { readTextFile } from "../../platform/node/text-file.ts";
import { UsageError } from "../usage-error.ts";
import { lastLineIn } from "./last-line.ts";
import type { LeftOut } from "./unfinished-keys.ts";

export const linesName = "state.ndjson";
export const manifestName = "manifest.json";

export interface Manifest extends LeftOut {
  readonly format: number;
  readonly cluster: string;
  /** The instant that the backup captures. Format 1 has none. */
  readonly at?: string;
  /** The members that did not answer when the backup was taken, if any. */
  readonly absent?: readonly string[];
  /** When the backup began. In format 1, each key was read between `begunAt` and `endedAt`. */
  readonly begunAt: string;
  readonly endedAt: string;
  readonly keys: number;
  /**
   * The number of `ctx.send` calls still undelivered at backup time. Backups of format 1 do not
   * restore them.
   */
  readonly pendingSends: number;
  /** The size of the backup's lines, without the manifest. */
  readonly bytes: number;
  readonly sha256: string;
}

/** Computes the size, checksum and number of pending sends of a backup as its lines stream by. */
export class Tally {
  readonly #hash = createHash("sha256");
  bytes = 0;
  pendingSends = 0;

  add(lines: Buffer): void {
    this.#hash.update(lines);
    this.bytes += lines.length;
    const mark = '"pendingSends":';
    for (let at = lines.indexOf(mark); at >= 0; at = lines.indexOf(mark, at + 1)) {
      const from = at + mark.length;
      this.pendingSends += Number.parseInt(lines.toString("latin1", from, from + 8), 10);
    }
  }

  sha256(): string {
    return this.#hash.digest("hex");
  }
}

/** A verified backup: its manifest, and the file that holds its lines. */
export interface Backup {
  readonly manifest: Manifest;
  readonly file: string;
  /** Removes any temporary files that were made to read the backup. */
  readonly close: () => Promise<void>;
}

/**
 * Opens a backup and verifies all of it, so that nothing is restored from a damaged one.
 * @param from a folder, a file that may be compressed, or "-" for standard input
 * @param show receives the fraction read so far
 * @throws UsageError that says what is wrong with the backup
 */
export async function openBackup(from: string, show: (share: number) => void): Promise<Backup> {
  if (from === "-") return unpacked([process.stdin], show);
  const isFolder = (await stat(from).catch(() => undefined))?.isDirectory();
  if (isFolder === undefined) throw new UsageError(`there is no backup ${from}`);
  const file = isFolder ? path.join(from, linesName) : from;
  if (!isFolder && (await isPacked(file)))
    return unpacked([createReadStream(file), createGunzip()], show);
  const manifest = manifestIn(isFolder ? manifestOf(from) : await lastLineOf(file), from);
  await check(file, manifest, show);
  return { manifest, file, close: () => Promise.resolve() };
}

/**
 * Saves a streamed backup to a temporary file, so that it can be verified before it is restored.
 */
async function unpacked(
  source: readonly [NodeJS.ReadableStream, ...NodeJS.ReadWriteStream[]],
  show: (share: number) => void,
): Promise<Backup> {
  const folder = await mkdtemp(path.join(tmpdir(), "latticework-"));
  const close = (): Promise<void> => rm(folder, { recursive: true, force: true });
  try {
    const file = path.join(folder, linesName);
    await pipeline([...source, createWriteStream(file, { mode: 0o600 })]);
    const backup = await openBackup(file, show);
    return { ...backup, close: () => backup.close().then(close) };
  } catch (error) {
    await close();
    if (error instanceof UsageError) throw error;
    throw new UsageError(`the backup cannot be read: ${(error as Error).message}`);
  }
}

async function isPacked(name: string): Promise<boolean> {
  const file = await open(name);
  const { buffer } = await file.read(Buffer.alloc(2), 0, 2, 0);
  await file.close();
  return buffer.readUInt16BE() === 0x1f8b;
}

function manifestOf(folder: string): string {
  try {
    return readTextFile(path.join(folder, manifestName));
  } catch {
    const why = `${manifestName} is missing, so the backup was interrupted (it is written last)`;
    throw new UsageError(`${folder} is not a complete backup: ${why}`);
  }
}

async function lastLineOf(name: string): Promise<string> {
  const file = await open(name);
  try {
    return (await lastLineIn(file)).text;
  } finally {
    await file.close();
  }
}

function manifestIn(text: string, from: string): Manifest {
  let manifest: Partial<Manifest>;
  try {
    manifest = JSON.parse(text) as Partial<Manifest>;
  } catch {
    manifest = {};
  }
  const { format, sha256, bytes } = manifest;
  if (typeof format !== "number" || sha256 === undefined || bytes === undefined)
    throw new UsageError(
      `${from} does not end with a manifest: it is not a backup, or it was truncated`,
    );
  if (format > storedFormats.backup)
    throw new UsageError(
      `${from} was written by a later version of latticework: restore it with that version`,
    );
  return manifest as Manifest;
}

/** Verifies a backup's size and checksum. @throws UsageError if they do not match the manifest */
async function check(
  file: string,
  manifest: Manifest,
  show: (share: number) => void,
): Promise<void> {
  const { bytes, sha256 } = manifest;
  const tally = new Tally();
  try {
    if (bytes > 0)
      for await (const lines of createReadStream(file, {
        end: bytes - 1,
      }) as AsyncIterable<Buffer>) {
        tally.add(lines);
        show(tally.bytes / bytes);
      }
  } catch (error) {
    throw new UsageError(`${file} cannot be read: ${(error as Error).message}`);
  }
  if (tally.bytes < bytes) throw damaged(file, `it has ${tally.bytes} of ${bytes} bytes`);
  if (tally.sha256() !== sha256) throw damaged(file, "its SHA-256 does not match the manifest");
}

function damaged(file: string, why: string): UsageError {
  const way = `use another backup, or import the readable part: latticework state import ${file}`;
  return new UsageError(`${file} is damaged: ${why}. Nothing was changed; ${way}`);
}
