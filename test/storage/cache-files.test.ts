/** Cache files stay small, and give back only records that were added, whatever the disk does. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { randomBelow } from "../../src/model/random.ts";
import { VirtualDisk } from "../../src/platform/virtual/virtual-disk.ts";
import { VirtualFolder } from "../../src/platform/virtual/virtual-folder.ts";
import { VirtualTime } from "../../src/platform/virtual/virtual-time.ts";
import { CacheFiles } from "../../src/storage/cache-files.ts";

const textOf = (record: Uint8Array) => Buffer.from(record).toString();
const textsOf = (round: number) =>
  Array.from({ length: 100 }, (_, at) => `${round} ${at} `.padEnd(500, "x"));

function stage(seed = 1) {
  const time = new VirtualTime({ seed });
  const disk = new VirtualDisk(time.random);
  const node = time.node("a");
  const folder = new VirtualFolder(disk, node);
  /** Acts as one process, to which only the records of `round` are current. Returns what it found. */
  async function live(round: number, texts = textsOf(round)) {
    const currentKey = (_: number, record: Uint8Array) =>
      textOf(record).startsWith(`${round} `) ? textOf(record) : undefined;
    const files = new CacheFiles(folder, node.timers, { name: "c", lingerMs: 10, currentKey });
    const found = Array.from(files.records(0), textOf);
    for (const text of texts) files.add(0, Buffer.from(text));
    await time.settled(files.close());
    return found;
  }
  return { time, disk, folder, live };
}

test("a file stays within a multiple of its current records, however often the node restarts", async () => {
  const { live } = stage();
  await live(0);
  for (let round = 1; round < 20; round++) {
    const found = await live(round);
    assert.deepEqual(found.slice(-100), textsOf(round - 1));
    assert.ok(found.length <= 300);
  }
});

test("a damaged file gives its records up to the damage, and takes new ones", async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const { time, folder, live } = stage(seed);
    await live(0);
    const bytes = new Uint8Array(100_000);
    const length = folder.readSync("c/0", 0, bytes);
    const at = randomBelow(time.random, length);
    if (seed % 3 === 0) bytes.fill(0, at);
    else bytes[at] = ~bytes[at]!;
    await time.settled(folder.remove("c/0"));
    await time.settled(folder.append("c/0", bytes.subarray(0, seed % 3 === 1 ? at : length)));
    const intact = textsOf(0).slice(0, Math.floor((100 * at) / length));
    assert.deepEqual(await live(0, ["0 new"]), intact);
    assert.deepEqual(await live(0, []), [...intact, "0 new"]);
  }
});

test("a full disk only loses records", async () => {
  const { disk, live } = stage();
  disk.bytesMax = 1_200;
  await live(0);
  assert.deepEqual(await live(0), textsOf(0).slice(0, 2));
});
