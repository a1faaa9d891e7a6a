/** How many processors a process in a container has, from files as Linux writes them. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { processorCount } from "../../src/platform/node/processors.ts";

const root = mkdtempSync(path.join(tmpdir(), "latticework-processors-"));
after(() => rmSync(root, { recursive: true, force: true }));
let machineCount = 0;

/** Of a machine with 64 processors. */
function countOf(groups: string, files: Readonly<Record<string, string>>): number {
  const mount = path.join(root, String(machineCount++));
  for (const [name, text] of Object.entries({ groups, ...files })) {
    mkdirSync(path.dirname(path.join(mount, name)), { recursive: true });
    writeFileSync(path.join(mount, name), `${text}\n`);
  }
  return processorCount({ available: 64, groupsFile: path.join(mount, "groups"), mount });
}

test("the quota of a container counts, by version 2 of control groups", () => {
  assert.equal(countOf("0::/", { "cpu.max": "100000 100000" }), 1);
  assert.equal(countOf("0::/", { "cpu.max": "250000 100000" }), 2);
  assert.equal(countOf("0::/", { "cpu.max": "5000 100000" }), 1);
  assert.equal(countOf("0::/", { "cpu.max": "max 100000" }), 64);
  assert.equal(countOf("0::/", { "cpu.max": "12800000 100000" }), 64);
});

test("the quota of a container counts, by version 1 of control groups", () => {
  const files = (quota: number): Readonly<Record<string, string>> => ({
    "cpu/cpu.cfs_quota_us": String(quota),
    "cpu/cpu.cfs_period_us": "50000",
  });
  const groups = "5:memory:/\n4:cpu,cpuacct:/docker/of-the-host\n1:name=systemd:/";
  assert.equal(countOf(groups, files(150_000)), 3);
  assert.equal(countOf(groups, files(-1)), 64);
  assert.equal(countOf("4:cpuset:/", files(50_000)), 64);
});

test("the least quota of all levels counts", () => {
  const files = { "a/b/cpu.max": "max 100000", "a/cpu.max": "400000 100000" };
  assert.equal(countOf("0::/a/b", files), 4);
  assert.equal(countOf("0::/a/b", { ...files, "a/b/cpu.max": "200000 100000" }), 2);
});

test("without control groups it is what Node.js says", () => {
  const nowhere = path.join(root, "nowhere");
  assert.equal(
    processorCount({ groupsFile: nowhere, mount: nowhere }),
    Math.max(1, availableParallelism()),
  );
  assert.ok(processorCount() >= 1);
});
