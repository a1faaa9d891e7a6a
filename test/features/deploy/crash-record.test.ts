import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { CrashRecord, holdMs } from "../../../src/features/deploy/crash-record.ts";
import type { Platform } from "../../../src/platform/platform.ts";

/** `deployed-code.crashes` as version 0.3.0 writes it. */
const stored = '{"id":"d68faeb2-3750-44ca-bd86-1cb6e922a754","score":9}';

test("a stored record of crashes holds back only its release, and only for a while", (t) => {
  const folder = mkdtempSync(path.join(tmpdir(), "crashes-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = path.join(folder, "deployed-code.crashes");
  writeFileSync(file, stored);
  let now = 0;
  const record = new CrashRecord(file, { clock: { now: () => now } } as Platform);
  const release = { number: 1, id: "d68faeb2-3750-44ca-bd86-1cb6e922a754", at: 1, by: "" };
  assert.equal(record.holds(release), true);
  assert.equal(record.holds({ ...release, id: "another" }), false);
  now += holdMs;
  assert.equal(record.holds(release), false);
});
