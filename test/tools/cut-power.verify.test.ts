/** What a power cut leaves of a recorded folder: at least what was synced, and any part of the rest. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { cutPower } from "../../scripts/cluster/faults/cut-power.ts";
import { RecordedFolder } from "../../scripts/cluster/faults/recorded-folder.ts";
import { nodeFolder } from "../../src/platform/node/node-folder.ts";
import { seededRandom } from "../../src/platform/seeded-random.ts";

const root = mkdtempSync(path.join(tmpdir(), "latticework-cuts-"));
after(() => {
  rmSync(root, { recursive: true });
});

/** Enough for every outcome. */
const seeds = 16;
const text = (value: string): Uint8Array => new TextEncoder().encode(value);

/** The file `log/synced` is on the disk with its first word, and of everything else nothing is. */
async function begin(name: string, lateMs?: number) {
  const data = path.join(root, name);
  const record = `${data}.record`;
  const folder = new RecordedFolder(nodeFolder(data), { record, lateMs });
  await folder.hold();
  await folder.makeFolder("log");
  await folder.syncFolder("");
  const synced = await folder.create("log/synced");
  await synced.write([text("synced")]);
  await synced.sync();
  await folder.syncFolder("log");
  await synced.write([text(" lost")]);
  const unnamed = await folder.create("log/unnamed");
  await unnamed.write([text("all of it")]);
  await unnamed.sync();
  await Promise.all([synced.close(), unnamed.close()]);
  return { data, record, folder };
}

test("a cut leaves what was synced, and often less than what was written", async () => {
  const lengths = new Set<number>();
  const listings = new Set<string>();
  for (let seed = 1; seed <= seeds; seed++) {
    const { data, record, folder } = await begin(`seed-${seed}`);
    await folder.close();
    const { bytes } = cutPower(data, record, seededRandom(seed, "cut"));
    const left = readFileSync(path.join(data, "log/synced"), "latin1");
    assert.ok(left.startsWith("synced"), left);
    const names = readdirSync(path.join(data, "log"));
    assert.equal(bytes, 11 - left.length + (names.length === 1 ? 9 : 0));
    lengths.add(left.length);
    listings.add(names.join());
  }
  assert.ok(lengths.size > 2 && Math.min(...lengths) === 6, [...lengths].join());
  assert.deepEqual([...listings].sort(), ["synced", "synced,unnamed"]);
});

test("what was removed or renamed may be as before, until its folder is synced", async () => {
  const listings = new Set<string>();
  for (let seed = 1; seed <= seeds; seed++) {
    const { data, record, folder } = await begin(`changed-${seed}`);
    await folder.syncFolder("log");
    await folder.remove("log/synced");
    await folder.rename("log/unnamed", "log/named");
    if (seed % 2 === 0) await folder.syncFolder("log");
    await folder.close();
    cutPower(data, record, seededRandom(seed, "cut"));
    const names = readdirSync(path.join(data, "log"));
    if (seed % 2 === 0) assert.deepEqual(names, ["named"]);
    else listings.add(names.join());
  }
  const possible = ["named", "named,synced", "synced,unnamed", "unnamed"];
  assert.ok(
    [...listings].every((names) => possible.includes(names)),
    [...listings].join(" | "),
  );
  assert.ok(listings.size > 2);
});

test("after a cut all that is there is on the disk, and the record goes on", async () => {
  const { data, record, folder } = await begin("again");
  await folder.close();
  cutPower(data, record, () => 0);
  const again = new RecordedFolder(nodeFolder(data), { record });
  await again.hold();
  const file = await again.create("log/next");
  await file.write([text("next")]);
  await file.sync();
  await file.close();
  await again.syncFolder("log");
  await again.close();
  const { bytes, names } = cutPower(data, record, () => 0);
  assert.deepEqual({ bytes, names }, { bytes: 0, names: 0 });
  assert.equal(readFileSync(path.join(data, "log/synced"), "latin1"), "synced");
  assert.equal(readFileSync(path.join(data, "log/next"), "latin1"), "next");
});

test("with late syncs nothing is there that was said to be", async () => {
  const { data, record, folder } = await begin("late", 60_000);
  await folder.close();
  cutPower(data, record, () => 0.9);
  assert.deepEqual(readdirSync(data), []);
});
