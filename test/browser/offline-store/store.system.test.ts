/**
 * Today's client opens what earlier clients left in IndexedDB while they were offline. The samples are stores as
 * Playwright saves them. Never edit them.
 *
 * - `format-1`, of version 0.2.0, has three calls, an edit of a saved document and a new document, and also the
 *   data folder of its node.
 * - `0.5.0` and `0.9.0`, of the same node, have a call and an edit by each of two users, and a call that Ann made after
 *   a reload.
 */
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { startNode, type Authenticate } from "latticework/node";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { openModule, reloadStored } from "../../support/open-page.ts";
import { requires } from "../../support/requires.ts";
import { functions } from "../offline-functions.ts";
import type * as OfflinePage from "../offline-page.ts";
import { userNamed } from "../../support/user.ts";

declare const start: typeof OfflinePage.start;
const chromium = requires("chromium");

/** Starts the samples' node, and a browser that holds one of the stores. */
async function stage(t: TestContext, sample: string, auth?: Authenticate) {
  const dataDir = mkdtempSync(path.join(tmpdir(), "offline-store-"));
  cpSync(path.join(import.meta.dirname, "format-1", "node"), dataDir, { recursive: true });
  const node = await startNode({ functions, auth, dataDir, listen: { port: 0 }, logger: "silent" });
  const browser = await openModule("test/browser/offline-page.ts");
  t.after(async () => {
    await browser[Symbol.asyncDispose]();
    await node.leave();
    rmSync(dataDir, { recursive: true });
  });
  const { page } = browser;
  const file = path.join(import.meta.dirname, sample, "indexed-db.json");
  const indexedDB: unknown = JSON.parse(readFileSync(file, "utf8"));
  const stored = { origin: new URL(page.url()).origin, localStorage: [], indexedDB };
  await page.context().setStorageState({ cookies: [], origins: [stored] });
  const load = async (user?: string) => {
    await reloadStored(page);
    return page.evaluateHandle((given) => start(...given), [node.address, user] as const);
  };
  return { node, load };
}

const byToken: Authenticate = ({ token = "" }) => userNamed(token);

for (const user of [undefined, "ann"]) {
  test(
    `calls and edits in a released offline store arrive, as ${user ?? "nobody"}`,
    chromium,
    async (t) => {
      const { node, load } = await stage(t, "format-1", user === undefined ? undefined : byToken);
      const tab = await load(user);
      await tab.evaluate(({ note }) => note.saved());
      assert.equal(await node.get("log", "a").body(), "left of the middle");
      await until("everything has arrived", patienceMs, async () => {
        const settledCount = await tab.evaluate(({ settled }) => settled.length);
        return settledCount === 3 && (await node.get("log", "new").body()) !== "";
      });
      assert.equal(await node.get("log", "a").entries(), "online,größer,last");
      assert.equal(await node.get("log", "new").body(), "begun offline");
    },
  );
}

for (const sample of ["0.5.0", "0.9.0"]) {
  test(
    `the calls and edits of two users arrive from ${sample}, each when its user connects`,
    chromium,
    async (t) => {
      const { node, load } = await stage(t, sample, byToken);
      const log = node.get("log", "a");
      const arrive = async (user: string, callCount: number): Promise<void> => {
        const tab = await load(user);
        await until(`the work of ${user} has arrived`, patienceMs, async () => {
          const settledCount = await tab.evaluate(({ settled }) => settled.length);
          return settledCount === callCount && (await log.body()).includes(user);
        });
      };
      await arrive("ann", 2);
      assert.equal(await log.entries(), "online,ann's as ann,reloaded as ann");
      assert.doesNotMatch(await log.body(), /bob/);
      await arrive("bob", 1);
      assert.equal(await log.entries(), "online,ann's as ann,reloaded as ann,bob's as bob");
    },
  );
}
