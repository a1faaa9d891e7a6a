/** Without a secret, only programs of this machine may join as nodes, and only a node without `auth`. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test } from "node:test";
import { WebSocket } from "ws";
import { startNode } from "../../../src/entry/node.ts";
import { helloFor } from "../../../src/runtime/links/handshake.ts";
import { placementVersion } from "../../../src/ring/placement.ts";
import { LinkEncoder } from "../../../src/wire/codecs/link-codec.ts";
import { nodeFrameLimits } from "../../../src/wire/codecs/node-codecs.ts";
import { listen } from "../../gateway/support/listen.ts";
import { tallyOptions } from "../../gateway/support/tally.ts";

/** Says hello as a node with other settings: "heard" if that is answered, else the close code. */
function greet(address: string, headers: Record<string, string>): Promise<string | number> {
  const settings = { partitionCount: 2, replicas: 1, placementVersion };
  const node = { id: "other", boot: 1, address: "ws://127.0.0.1:1", zone: "", weight: 1, settings };
  const encoder = new LinkEncoder(nodeFrameLimits);
  encoder.write(helloFor({ cluster: "relayed", node, features: [] }, "control"));
  const socket = new WebSocket(address, { headers });
  socket.once("open", () => socket.send(encoder.take()!));
  return new Promise((resolve, reject) => {
    socket.once("message", () => resolve("heard"));
    socket.once("close", resolve).once("error", reject);
  });
}

test("a node's hello is not heard from a page, a proxy or an application's server", async () => {
  await using node = await startNode({ ...tallyOptions, cluster: "relayed" });
  const server = createServer();
  node.attach(server);
  using application = await listen(server);
  assert.equal(await greet(node.address, {}), "heard");
  assert.equal(await greet(`${application.url}/lattice`, {}), 4401);
  for (const headers of [{ origin: "http://localhost:3000" }, { "x-forwarded-for": "192.0.2.1" }]) {
    assert.equal(await greet(node.address, headers), 4401);
  }
});

const guarded = { ...tallyOptions, cluster: "relayed", auth: () => undefined };

test("a node with auth hears no node without a secret, even if it is insecure", async () => {
  for (const insecure of [false, true]) {
    await using node = await startNode({ ...guarded, insecure });
    for (const headers of [{}, { host: "app.test" }])
      assert.equal(await greet(node.address, headers), 4401);
  }
});

test("a node with auth and no secret does not start if it expects peers", async () => {
  await using open = await startNode({ ...tallyOptions, cluster: "relayed" });
  const refusal = {
    code: "invalid_argument",
    message: /no peers without a secret.*LATTICEWORK_SECRET/,
  };
  await assert.rejects(startNode({ ...guarded, join: [open.address] }), refusal);
  await assert.rejects(startNode({ ...guarded, minNodes: 2 }), refusal);
});
