/** Writes the store of two users who work offline: `node --import tsx test/browser/offline-store/write.ts 0.10.0`. */
import { cpSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { startNode, type Authenticate } from "latticework/node";
import { openModule, reloadStored } from "../../support/open-page.ts";
import { TcpProxy } from "../../support/tcp-proxy.ts";
import { userNamed } from "../../support/user.ts";
import { functions } from "../offline-functions.ts";
import type * as OfflinePage from "../offline-page.ts";

declare const start: typeof OfflinePage.start;

const folder = path.join(import.meta.dirname, process.argv[2]!);
mkdirSync(folder);
using data = mkdtempDisposableSync(path.join(tmpdir(), "offline-store-"));
cpSync(path.join(import.meta.dirname, "format-1/node"), data.path, { recursive: true });
const auth: Authenticate = ({ token = "" }) => userNamed(token);
await using node = await startNode({ functions, auth, dataDir: data.path, listen: { port: 0 } });
const proxy = await TcpProxy.to(node.address);
await using browser = await openModule("test/browser/offline-page.ts");
const { page } = browser;
const load = async (user: string) => {
  await reloadStored(page);
  return page.evaluateHandle((given) => start(...given), [proxy.address, user] as const);
};

for (const user of ["bob", "ann"]) {
  proxy.reset();
  proxy.heal();
  const tab = await load(user);
  await tab.evaluate(({ note }) => note.saved());
  proxy.cut("up", "down");
  proxy.reset();
  await tab.evaluate(({ log, note }, name) => {
    void log.sign(`${name}'s`);
    note.doc.getText("body").insert(0, `${name} `);
  }, user);
  await reloadStored(page);
}
await (await load("ann")).evaluate(({ log }) => void log.sign("reloaded"));
await reloadStored(page);
const { origins } = await page.context().storageState({ indexedDB: true });
writeFileSync(
  path.join(folder, "indexed-db.json"),
  JSON.stringify(Reflect.get(origins[0]!, "indexedDB")),
);
await proxy.close();
