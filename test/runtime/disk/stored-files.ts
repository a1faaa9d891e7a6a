/** Finds and damages the files on a virtual disk. */
import assert from "node:assert/strict";
import { StoredFile, StoredFolder } from "../../../src/platform/virtual/virtual-disk.ts";

export function filesIn(folder: StoredFolder): StoredFile[] {
  return [...folder.names.values()].flatMap((entry) => {
    if (entry instanceof StoredFolder) return filesIn(entry);
    assert.ok(entry instanceof StoredFile);
    return [entry];
  });
}

/** Flips a bit wherever the text of `key` is stored. */
export function damage(folder: StoredFolder, key: string): void {
  const text = `text of ${key}.`;
  for (const { bytes } of filesIn(folder)) {
    const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    while (view.includes(text)) view[view.indexOf(text)]! ^= 1;
  }
}
