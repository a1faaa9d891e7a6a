/** How the console is served. What its pages do is told by the proof `console`. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, test } from "node:test";
import { getRequestListener } from "@hono/node-server";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { auth, functions } from "../proof/interfaces/console/functions.ts";
import { visitPage } from "../support/open-page.ts";
import { requires } from "../support/requires.ts";

const node = await startNode({
  functions,
  listen: { port: 0 },
  logger: "silent",
  auth: (shown, ctx) =>
    auth({ ...shown, token: /who=(\w+)/.exec(String(shown.headers["cookie"]))?.[1] }, ctx),
});
const passOn = getRequestListener(node.fetch, { overrideGlobalObjects: false });
const server = createServer((request, response) => void passOn(request, response));
node.attach(server, { path: "/attached" });
await once(server.listen(0, "127.0.0.1"), "listening");
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
after(async () => {
  server.closeAllConnections();
  server.close();
  await node.leave();
});

test("anybody gets the page, which may reach its own node alone, and no other file", async () => {
  const { status, headers } = await fetch(`${origin}/attached/console`);
  assert.equal(status, 200);
  assert.match(headers.get("content-security-policy")!, /default-src 'none'.*connect-src 'self';/);
  assert.equal((await fetch(`${origin}/attached/console/..%2Fentry%2Fnode.js`)).status, 404);
});

test("the script is compressed for those who ask for it", async () => {
  const ask = (encoding: string) =>
    fetch(`${origin}/attached/console/latticework-console.js`, {
      headers: { "accept-encoding": encoding },
    });
  const answers = await Promise.all([ask("gzip, br"), ask("gzip;q=0")]);
  assert.deepEqual(
    answers.map(({ headers }) => headers.get("content-encoding")),
    ["gzip", null],
  );
  assert.equal(await answers[0].text(), await answers[1].text());
});

for (const mount of ["attached", "passed/on"]) {
  test(
    `below /${mount} it shows a state while the application's cookie is there`,
    requires("chromium"),
    async () => {
      await using browser = await visitPage("about:blank");
      const { page, complaints } = browser;
      page.setDefaultTimeout(patienceMs);
      await page.context().addCookies([{ name: "who", value: "operator", url: origin }]);
      await page.goto(`${origin}/${mount}/console/#state?function=cart&key=${mount}`);
      await page.getByRole("cell", { name: "primary" }).waitFor();
      await node.get("cart", mount).add({ sku: "saffron", quantity: 7 });
      await page.getByText("saffron: 7").waitFor();
      assert.deepEqual(complaints, []);
      await page.context().clearCookies();
      await page.getByLabel("Token").waitFor();
      assert.doesNotMatch(await page.content(), /saffron/);
    },
  );
}
