/** The configurations of `docs/proxies.md`, run by nginx and Caddy in front of nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EventSource } from "eventsource";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { connect } from "../../src/entry/client.ts";
import { httpClient } from "../../src/entry/http.ts";
import type { Shop } from "../client/http/shop.ts";
import type { TallyFunctions } from "../gateway/support/tally.ts";
import { strangerHost, visitPage } from "../support/open-page.ts";
import { RealCluster, smokeCluster } from "../support/real-cluster.ts";
import { requires } from "../support/requires.ts";
import { yjsClient } from "../support/yjs-client.ts";
import { startBehind } from "./start-behind.ts";

const soon = (holds: () => boolean | Promise<boolean>) => until(String(holds), patienceMs, holds);

for (const name of ["nginx", "caddy"] as const) {
  const needs = [name, "openssl"] as const;

  test(`calls, clients and editors get through ${name}`, requires(...needs), async () => {
    await using proxy = await startBehind(name);
    await using node = await proxy.start();
    const key = "a/b ü//%2F?";
    const added = await fetch(`${proxy.base}/fn/tally/${encodeURIComponent(key)}/add`, {
      method: "POST",
      headers: { authorization: `Bearer ${"t".repeat(12_000)}` },
      body: "2",
    });
    assert.equal(await added.text(), "2");
    await using client = await connect<TallyFunctions>({ nodes: [`${proxy.base}/`] });
    assert.equal(await client.get("tally", key).add(1), 3);
    using editor = yjsClient(proxy.base, `note/${encodeURIComponent(key)}`);
    editor.body.insert(0, "typed");
    await soon(async () => (await node.get("note", key).body()) === "typed");
  });

  test(`behind ${name} an EventSource comes through a restart`, requires(...needs), async (t) => {
    await using proxy = await startBehind(name);
    await using first = await proxy.start();
    const source = new EventSource(`${proxy.base}/fn/tally/a`);
    t.after(() => source.close());
    let shown = "";
    let openCount = 0;
    source.addEventListener("message", ({ data }) => (shown = String(data)));
    source.addEventListener("open", () => (openCount += 1));
    await soon(() => shown === '{"count":0}');
    await first.leave();
    await soon(() => openCount > 1 || source.readyState === source.CLOSED);
    assert.equal(openCount, 2, "the proxy has answered for the node");
    assert.equal((await fetch(source.url)).status, 502);
    await using second = await proxy.start();
    await second.get("tally", "a").add(7);
    await soon(() => shown === '{"count":7}');
  });

  test(
    `behind ${name} the console works, and the site's pages may call`,
    requires(...needs, "chromium"),
    async () => {
      await using proxy = await startBehind(name);
      await using node = await proxy.start();
      const base = proxy.base.replace("127.0.0.1", strangerHost);
      await using browser = await visitPage(`${base}/console/#state?function=tally&key=a%2Fb`);
      const { page, complaints } = browser;
      page.setDefaultTimeout(patienceMs);
      await page.getByRole("cell", { name: "primary" }).waitFor();
      await node.get("tally", "a/b").add(4711);
      await page.getByText("count: 4711").waitFor();
      const call = `fetch("${base}/fn/tally/a/touch", { method: "POST" }).then((a) => a.status)`;
      assert.equal(await page.evaluate(call), 204);
      const dial = `new Promise((done) => {
        const socket = new WebSocket("${base.replace("http", "ws")}/");
        socket.onopen = socket.onerror = ({ type }) => done(type);
      })`;
      assert.equal(await page.evaluate(dial), "open");
      assert.deepEqual(complaints, []);
    },
  );
}

test(
  "behind nginx, every query and protected call gets past a paused node, and counts once",
  requires("nginx", "openssl"),
  async (t) => {
    const functionsFile = "test/client/http/functions.ts";
    const cluster = await RealCluster.start({ ...smokeCluster, nodes: 3, functionsFile });
    t.after(() => cluster.close());
    await cluster.balanced();
    const upstreams = cluster.addresses.map((address) => new URL(address).host);
    await using proxy = await startBehind("nginx", upstreams);
    const led = await Promise.all(cluster.nodes.map((one) => cluster.keysLedBy(one, "counter", 4)));
    const counters = led
      .flat()
      .map((key) => httpClient<Shop>({ nodes: [proxy.base] }).get("counter", key));
    for (const counter of counters) assert.equal(await counter.add(1), 1);
    let longestMs = 0;
    const timed = async (call: Promise<number>): Promise<number> => {
      const startedAt = performance.now();
      const result = await call;
      longestMs = Math.max(longestMs, performance.now() - startedAt);
      return result;
    };
    const paused = cluster.nodes[1]!;
    paused.signal("SIGSTOP");
    try {
      await Promise.all(
        counters.map(async (counter) => {
          for (let count = 2; count <= 6; count++) {
            assert.equal(await timed(counter.add(1)), count);
            assert.equal(await timed(counter.count()), count);
          }
        }),
      );
    } finally {
      paused.signal("SIGCONT");
    }
    t.diagnostic(`the longest answer took ${Math.round(longestMs)} ms`);
    // The node now reads the requests that it was given while paused.
    await soon(() => cluster.isWhole());
    for (const counter of counters) assert.equal(await counter.count(), 6);
  },
);
