/** Nodes with a secret, over real sockets: who gets in, and what the others learn. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, LatticeError } from "latticework";
import { connect } from "latticework/client";
import { startNode, type Logger, type Node, type NodeOptions } from "latticework/node";
import { WebSocket } from "ws";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { protocol } from "../../src/model/version.ts";
import { closeCodes } from "../../src/wire/close-codes.ts";
import { LinkEncoder } from "../../src/wire/codecs/link-codec.ts";
import { nodeFrameLimits } from "../../src/wire/codecs/node-codecs.ts";

const tally = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    add(ctx, by: number) {
      ctx.state.count.add(by);
      return ctx.state.count.value;
    },
  },
});
const functions = { tally };
type Functions = typeof functions;

const [secret, other] = ["s".repeat(43), "o".repeat(43)];

function start(options: Partial<NodeOptions<Functions>>): Promise<Node<Functions>> {
  return startNode({ functions, listen: { port: 0 }, logger: "silent", ...options });
}

/** A logger that keeps its warnings. */
function keptWarnings(): { readonly logger: Logger; readonly warnings: string[] } {
  const warnings: string[] = [];
  const nothing = (): void => undefined;
  const logger: Logger = {
    level: "warn",
    debug: nothing,
    info: nothing,
    error: nothing,
    warn: (message, fields) => warnings.push(`${message} ${JSON.stringify(fields)}`),
    child: () => logger,
  };
  return { logger, warnings };
}

test("nodes that share a secret form a cluster, clients need none", async (t) => {
  const a = await start({ secret });
  t.after(() => a.leave());
  const b = await start({ secret: [other, secret], join: [a.address], minNodes: 2 });
  const watched = (async () => {
    for await (const { count } of b.get("tally", "x").watch()) if (count === 2) return count;
    return undefined;
  })();
  await a.get("tally", "x").add(1);
  const client = await connect<Functions>({ nodes: [b.address] });
  assert.equal(await client.get("tally", "x").add(1), 2);
  assert.equal(await watched, 2);
  await client.close();
  await b.leave();
});

test("a node with another secret or none is refused at once, and both sides say why", async (t) => {
  const { logger, warnings } = keptWarnings();
  const a = await start({ secret, logger });
  t.after(() => a.leave());
  for (const options of [{ secret: other }, {}]) {
    await assert.rejects(start({ ...options, join: [a.address] }), (error: unknown) => {
      assert.ok(error instanceof LatticeError);
      assert.equal(error.code, "unauthenticated");
      assert.match(error.message, /ws:.* secret.*give all nodes the same.*LATTICEWORK_SECRET/);
      assert.ok(!error.message.includes(other));
      return true;
    });
  }
  await until("the node has logged it", patienceMs, () => warnings.length > 0);
  // One line for a host, however often it comes.
  assert.equal(warnings.length, 1);
  assert.match(warnings[0]!, /refused a node.*127\.0\.0\.1.*LATTICEWORK_SECRET/);
  assert.equal(a.status().members.length, 1);
  const open = await start({});
  t.after(() => open.leave());
  await assert.rejects(start({ secret, join: [open.address] }), /only one of two nodes/);
});

test("who says hello as a node without a proof learns nothing of the cluster", async (t) => {
  const a = await start({ secret, cluster: "hidden" });
  t.after(() => a.leave());
  const encoder = new LinkEncoder(nodeFrameLimits);
  encoder.write({
    type: "hello",
    protocol,
    features: [],
    channel: "control",
    cluster: "guessed",
    node: {
      id: "stranger",
      boot: 1,
      address: "ws://127.0.0.1:1",
      zone: "",
      weight: 1,
      settings: { partitionCount: 1024, replicas: 3, placementVersion: 1 },
    },
  });
  const socket = new WebSocket(a.address);
  const heard: unknown[] = [];
  socket.on("message", (data) => heard.push(data));
  socket.once("open", () => {
    socket.send(encoder.take()!);
  });
  const code = await new Promise((resolve) => socket.once("close", resolve));
  assert.equal(code, closeCodes.unauthenticated);
  assert.deepEqual(heard, []);
});
