/** Leaves in the folder of a killed node what a power cut would have left there. */
import { linkSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import path from "node:path";
import type { Random } from "../../../src/model/random.ts";
import { StoredFolder } from "../../../src/platform/virtual/virtual-disk.ts";
import { PowerRecord } from "./power-record.ts";
import { RecordedFile } from "./recorded-file.ts";

export interface PowerCut {
  /** Cut off from files, or gone with them. */
  readonly bytes: number;
  /** Files that had another name or none, and those that came back after they were removed. */
  readonly names: number;
}

/** @param folder of a `RecordedFolder` whose process is dead, @param record its record */
export function cutPower(folder: string, record: string, random: Random): PowerCut {
  const { root } = new PowerRecord(record);
  const bytesBefore = root.byteCount;
  const places = new Set(filesIn(root).keys());
  root.losePower(random);
  const left = filesIn(root);
  const bytes = Math.max(0, bytesBefore - root.byteCount);
  const changed = [...left.keys()].filter((place) => !places.delete(place));

  for (const name of readdirSync(folder)) rmSync(path.join(folder, name), { recursive: true });
  const next = `${record}.next`;
  const recorded = new PowerRecord(next);
  putBack(root, "", { folder, record: recorded });
  recorded.close();
  rmSync(record, { recursive: true });
  renameSync(next, record);
  return { bytes, names: changed.length + places.size };
}

/** By their paths. */
function filesIn(folder: StoredFolder, place = ""): ReadonlyMap<string, RecordedFile> {
  const files = new Map<string, RecordedFile>();
  for (const [name, entry] of folder.names) {
    const inside = path.posix.join(place, name);
    if (entry instanceof RecordedFile) files.set(inside, entry);
    if (entry instanceof StoredFolder) {
      for (const [deeper, file] of filesIn(entry, inside)) files.set(deeper, file);
    }
  }
  return files;
}

/** Everything is on the disk from then on. */
function putBack(
  from: StoredFolder,
  place: string,
  to: { readonly folder: string; readonly record: PowerRecord },
): void {
  for (const [name, entry] of from.names) {
    const inside = path.posix.join(place, name);
    const full = path.join(to.folder, inside);
    if (entry instanceof RecordedFile) {
      linkSync(entry.path, full);
      const { number: file } = to.record.addFile(full, inside);
      to.record.note({ type: "sync", file, bytes: entry.byteCount });
    } else if (entry instanceof StoredFolder) {
      mkdirSync(full);
      to.record.note({ type: "folder", path: inside });
      putBack(entry, inside, to);
    }
  }
  to.record.note({ type: "sync-folder", path: place });
}
