/** The log on disk: what a commit costs the main thread, and what a disk makes of many. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { nodeFolder } from "../../src/platform/node/node-folder.ts";
import { nodePlatform } from "../../src/platform/node/node-platform.ts";
import { Backlog } from "../../src/storage/backlog.ts";
import { Cleaning } from "../../src/storage/cleaning.ts";
import { DiskLog, logSizes } from "../../src/storage/disk-log.ts";
import { groupHeader } from "../../src/storage/format.ts";
import type { MicroBench } from "../lib/micro.ts";

const recordCount = 1_000;
const partitionCount = 1_024;
const record = new Uint8Array(150).fill(7);
const records = `${recordCount.toLocaleString("en-US")} records of ${record.length} bytes`;

export const log: MicroBench = {
  name: "log",
  add(bench) {
    const backlog = new Backlog(1, logSizes.groupBytes);
    const cleaning = new Cleaning(logSizes.segmentBytes);
    const marker = Buffer.alloc(8);
    bench.add(`make a group of ${records}`, () => {
      for (let count = 0; count < recordCount; count++) {
        const partition = count % partitionCount;
        const length = backlog.add(partition, record, "plain", count);
        cleaning.note(partition, length, "plain", 1);
      }
      const group = backlog.take();
      if (group === undefined) throw new Error("no group");
      groupHeader(marker, group.number, group.records);
    });

    const disk = new Disk();
    bench.add(`write and sync ${records}`, async () => disk.sync(), {
      beforeAll: () => disk.open(),
      afterAll: () => disk.close(),
    });
  },
};

/** A log in the system's folder for temporary files. */
class Disk {
  #log: DiskLog | undefined;
  #folder = "";
  #synced = (_mark: number): void => {};
  #failed = (_error: Error): void => {};

  async open(): Promise<void> {
    this.#folder = mkdtempSync(path.join(tmpdir(), "latticework-bench-"));
    const platform = nodePlatform({ logLevel: "silent" });
    platform.close();
    this.#log = new DiskLog({
      folder: nodeFolder(this.#folder),
      platform,
      onSynced: (mark) => this.#synced(mark),
      onFailed: (error) => this.#failed(error),
    });
    await this.#log.read(() => {});
  }

  sync(): Promise<void> {
    let last = 0;
    for (let count = 0; count < recordCount; count++) {
      last = this.#log!.append(count % partitionCount, record);
    }
    return new Promise((resolve, reject) => {
      this.#failed = reject;
      this.#synced = (mark) => {
        if (mark >= last) resolve();
      };
    });
  }

  async close(): Promise<void> {
    await this.#log?.close();
    rmSync(this.#folder, { recursive: true });
  }
}
