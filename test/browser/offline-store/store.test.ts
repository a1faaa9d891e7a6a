/**
 * Today's client opens what the client of version 0.2.0 left in IndexedDB while it was offline: three calls,
 * an edit of a saved document, and a new document. `format-1` has that store, as Playwright saves it, and the
 * data folder of its node. Never edit them.
 */
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { startNode } from "latticework/node";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { openModule } from "../../support/open-page.ts";
import { requires } from "../../support/requires.ts";
import { functions } from "../offline-functions.ts";
import type * as OfflinePage from "../offline-page.ts";

declare const start: typeof OfflinePage.start;
const sample = path.join(import.meta.dirname, "format-1");

test("calls and edits in a released offline store arrive", requires("chromium"), async (t) => {
  const dataDir = mkdtempSync(path.join(tmpdir(), "offline-store-"));
  t.after(() => rmSync(dataDir, { recursive: true }));
  cpSync(path.join(sample, "node"), dataDir, { recursive: true });
  await using node = await startNode({ functions, dataDir, listen: { port: 0 }, logger: "silent" });
  await using browser = await openModule("test/browser/offline-page.ts");
  const { page } = browser;
  const indexedDB: unknown = JSON.parse(readFileSync(path.join(sample, "indexed-db.json"), "utf8"));
  const stored = { origin: new URL(page.url()).origin, localStorage: [], indexedDB };
  await page.context().setStorageState({ cookies: [], origins: [stored] });

  const tab = await page.evaluateHandle((address) => start(address), node.address);
  await tab.evaluate(({ note }) => note.saved());
  assert.equal(await node.get("log", "a").body(), "left of the middle");
  await until("everything has arrived", patienceMs, async () => {
    const settledCount = await tab.evaluate(({ settled }) => settled.length);
    return settledCount === 3 && (await node.get("log", "new").body()) !== "";
  });
  assert.equal(await node.get("log", "a").entries(), "online,größer,last");
  assert.equal(await node.get("log", "new").body(), "begun offline");
});
