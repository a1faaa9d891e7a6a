/**
 * Writes `format-5`: the folders of `../format-2`, followed by an image in parts of each partition, and
 * another that lacks its last part. A node would cut only images that are too large for a sample.
 */
import { cpSync, rmSync } from "node:fs";
import path from "node:path";
import { nodeFolder } from "../../../../src/platform/node/node-folder.ts";
import { nodePlatform } from "../../../../src/platform/node/node-platform.ts";
import { cutIntoParts } from "../../../../src/runtime/disk/image-parts.ts";
import { NodeDisk } from "../../../../src/runtime/disk/node-disk.ts";
import { DiskLog } from "../../../../src/storage/disk-log.ts";

const platform = nodePlatform({ logLevel: "silent" });
const ignore = (): void => undefined;

for (const id of ["a", "b"]) {
  const target = path.join(import.meta.dirname, "format-5", id);
  rmSync(target, { recursive: true, force: true });
  cpSync(path.join(import.meta.dirname, "../format-2", id), target, { recursive: true });
  const disk = await NodeDisk.open({ folder: nodeFolder(target), platform });
  await disk.close();
  const log = new DiskLog({
    folder: nodeFolder(target),
    platform,
    onSynced: ignore,
    onFailed: ignore,
  });
  await log.read(ignore);
  for (const [partition, { copy, promised }] of disk.restored) {
    const { head, entities } = copy!.lazyImage(promised);
    const parts = [...cutIntoParts(head, entities)];
    for (const { bytes, kind } of [...parts, ...parts.slice(0, -1)])
      log.append(partition, bytes, kind);
  }
  await log.close();
  rmSync(path.join(target, "lock"), { recursive: true, force: true });
}
platform.close();
