/** Deleted data leaves the data folder of a quiet node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { StoredFile, StoredFolder } from "../../../src/platform/virtual/virtual-disk.ts";
import { openBank } from "../../features/bucket/bank.ts";

const hourMs = 3_600_000;

function holds(folder: StoredFolder, text: string): boolean {
  return [...folder.names.values()].some((entry) =>
    entry instanceof StoredFile
      ? Buffer.from(entry.bytes).includes(text)
      : entry instanceof StoredFolder && holds(entry, text),
  );
}

for (const coldKeys of [false, true])
  test(`it is gone within two days, also if the node restarts more often${coldKeys ? ", with cold keys" : ""}`, async () => {
    const bank = await openBank({ hasDisks: true, coldKeys, buggify: { evictAlways: coldKeys } });
    const { time, cluster } = bank;
    /** Lets the node run for a quarter of an hour after a break. */
    async function restartAfter(ms: number): Promise<void> {
      await bank.stop(["a"]);
      await time.sleep(ms);
      await bank.start(["a"], { bucket: undefined });
      await time.sleep(hourMs / 4);
    }
    await bank.start(["a"], { bucket: undefined });
    for (const key of ["gone", "kept"]) await time.settled(bank.get(key).write(`secret of ${key}`));
    await time.sleep(60_000);
    await time.settled(bank.get("gone").close("kept"));
    const { root } = cluster.disks.get("a")!;
    await restartAfter(13 * hourMs);
    assert.ok(holds(root, "secret of gone"));
    await restartAfter(13 * hourMs);
    assert.ok(!holds(root, "secret of gone"));
    await restartAfter(0);
    assert.equal(await time.settled(bank.get("kept").note()), "secret of kept");
    bank.assertNoDefects();
  });
