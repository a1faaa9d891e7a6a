/** Listeners on the port of a real node: who may listen, and one that has stopped reading. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { connect } from "../../../src/entry/client.ts";
import { crdt, defineFunction, type Value } from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";
import { nextOf } from "../../support/next-of.ts";
import { TcpProxy } from "../../support/tcp-proxy.ts";

const room = defineFunction({
  state: { secret: crdt.counter() },
  mayListen: true,
  handlers: { say: (ctx, data: Value) => ctx.broadcast(data) },
});
const functions = { room };

const node = await startNode({
  functions,
  auth: ({ token = "" }) => ({ id: token, grants: [{ may: "watch", keys: token }] }),
  listen: { port: 0 },
  logger: "silent",
});
after(() => node.leave());

test("listening needs the grant to watch the key, but not the right to see its state", async () => {
  await using client = await connect<typeof functions>({ nodes: [node.address], auth: "ann" });
  const next = nextOf(client.get("room", "ann").broadcasts());
  await assert.rejects(nextOf(client.get("room", "ben").broadcasts())(), {
    code: "permission_denied",
  });
  await assert.rejects(nextOf(client.get("room", "ann").watch())(), { code: "permission_denied" });
  await node.get("room", "ann").say("hello");
  assert.equal(await next(), "hello");
});

test("a connection that takes nothing is skipped, holds up nobody, and is served again later", async () => {
  await using proxy = await TcpProxy.to(node.address);
  const options = { auth: "slow", direct: false };
  await using slow = await connect<typeof functions>({ ...options, nodes: [proxy.address] });
  await using quick = await connect<typeof functions>({ ...options, nodes: [node.address] });
  await until("earlier loops end", patienceMs, () => node.status().watches === 0);
  const nextOfQuick = nextOf(quick.get("room", "slow").broadcasts<[number]>());
  const nextOfSlow = nextOf(slow.get("room", "slow").broadcasts<[number]>());
  await until("both listen", patienceMs, () => node.status().watches === 2);
  const handle = node.get("room", "slow");
  proxy.cut("down");
  // Several times what the node and the system buffer together.
  const total = 800;
  for (let n = 0; n < total; n += 1) {
    await handle.say([n, new Uint8Array(60_000)]);
    assert.equal((await nextOfQuick())[0], n);
  }
  proxy.heal();
  const heard: number[] = [];
  const reading = nextOfSlow(([n]) => heard.push(n) > 0 && n === total);
  while (heard.at(-1) !== total) {
    await handle.say([total]);
    await nextOfQuick();
  }
  await reading;
  assert.ok(proxy.forwardedBytes < (total * 60_000) / 2, `${proxy.forwardedBytes} bytes`);
});
