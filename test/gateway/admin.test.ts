/** What operators ask nodes by HTTP. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { crdt, defineFunction, internal } from "latticework";
import { ownPackage } from "../../src/cli/own-package.ts";
import { sha256 } from "../../src/platform/node/sha256.ts";
import {
  startNode,
  tokenAuth,
  type KeyPlace,
  type NodeEvent,
  type NodeStatus,
} from "latticework/node";
import { userGrants } from "../support/user.ts";

const cart = defineFunction({
  state: { items: crdt.counter() },
  handlers: {
    add(ctx) {
      ctx.state.items.add(1);
    },
    empty: internal((ctx) => {
      ctx.delete();
    }),
  },
  queries: { count: (ctx) => ctx.state.items.value },
});
const options = { functions: { cart }, logger: "silent", listen: { port: 0 } } as const;
const first = await startNode(options);
const second = await startNode({ ...options, join: [first.address], minNodes: 2 });
after(async () => {
  await second.leave();
  await first.leave();
});

function ask(page: string, method = "GET", node = first): Promise<Response> {
  return fetch(`${node.address.replace("ws:", "http:")}/admin/${page}`, { method });
}

async function read<T>(page: string): Promise<T> {
  const answer = await ask(page);
  assert.equal(answer.status, 200);
  return (await answer.json()) as T;
}

test("status, functions and usage are what the node itself says", async () => {
  await first.get("cart", "ann").add();
  const { members, cluster, version, protocol } = await read<NodeStatus>("status");
  assert.deepEqual([members.length, cluster], [2, "default"]);
  assert.deepEqual([version, protocol], [ownPackage().version, 17]);
  assert.deepEqual(await read("functions"), [
    {
      name: "cart",
      isStateless: false,
      fields: ["items"],
      handlers: ["add"],
      queries: ["count"],
      internal: ["empty"],
    },
  ]);
  const uses = await Promise.all([first, second].map((node) => ask("stats?keys=5", "GET", node)));
  const texts = await Promise.all(uses.map((use) => use.text()));
  assert.equal(texts.filter((text) => text.includes('"key":"ann"')).length, 1);
});

test("a key is where its calls run, whatever characters it has", async () => {
  const key = "a/b ?#%é";
  const { node } = await first.get("cart", key).with({ reply: "full" }).count();
  const place = await read<KeyPlace>(`where/cart/${encodeURIComponent(key)}`);
  assert.deepEqual([place.function, place.key, place.primary], ["cart", key, node]);
  assert.ok(place.owners.includes(node));
});

test("what cannot be is refused with what can", async () => {
  for (const [page, method, status, says] of [
    ["stat", "GET", 404, /there is status, functions/],
    ["constructor", "GET", 404, /there is status/],
    ["where/crt/ann", "GET", 404, /did you mean 'cart'/],
    ["stats?keys=x", "GET", 400, /keys must be an integer/],
    ["status", "POST", 405, /use GET/],
    ["export/1024", "GET", 404, /name one from 0 to 255/],
    ["export", "GET", 404, /there is no partition ''/],
    ["import?replace-before=now", "POST", 400, /must be a time such as/],
    ["drain", "GET", 405, /use POST/],
    [`forget/${second.id}`, "POST", 409, /./],
    ["forget/nobody", "POST", 404, /nobody/],
  ] as const) {
    const answer = await ask(page, method);
    assert.equal(answer.status, status, page);
    assert.match(((await answer.json()) as { detail: string }).detail, says);
  }
});

test("events come as they happen; a node that is told to drain hands over and stops", async () => {
  const { body } = await ask("events");
  const told = await ask("drain", "POST", second);
  assert.equal(told.status, 202);
  let text = "";
  for await (const part of body!.pipeThrough(new TextDecoderStream())) {
    text += part;
    if (text.includes("member.left")) break;
  }
  const events = text.split("\n").filter((line) => line.startsWith("data: "));
  const types = events.map((line) => (JSON.parse(line.slice(6)) as NodeEvent).type);
  assert.ok(types.includes("member.leaving"), types.join());
  await second.stopped;
  assert.equal(await first.get("cart", "ann").count(), 1);
});

test("looking needs the grant to observe, and changing anything the grant to operate", async () => {
  const tokens = { ann: "of-Ann", eve: "of-Eve", max: "of-Max" };
  await using guarded = await startNode({
    ...options,
    auth: tokenAuth([
      { id: "ann", sha256: sha256(tokens.ann), grants: userGrants },
      { id: "eve", sha256: sha256(tokens.eve), grants: [{ may: "observe" }] },
      { id: "max", sha256: sha256(tokens.max), grants: [{ may: ["observe", "operate"] }] },
    ]),
  });
  const origin = guarded.address.replace("ws:", "http:");
  const statusOf = async (page: string, method: string, token?: string): Promise<number> => {
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    return (await fetch(`${origin}/admin/${page}`, { method, headers })).status;
  };
  assert.equal(await statusOf("status", "GET"), 401);
  assert.equal(await statusOf("status", "GET", tokens.ann), 403);
  assert.equal(await statusOf("status", "GET", tokens.eve), 200);
  assert.equal(await statusOf("drain", "POST", tokens.eve), 403);
  // All that users keep is more than what the cluster is doing.
  for (const [page, method] of [
    ["export/0", "GET"],
    ["import", "POST"],
  ] as const) {
    assert.equal(await statusOf(page, method), 401);
    assert.equal(await statusOf(page, method, tokens.ann), 403);
    assert.equal(await statusOf(page, method, tokens.eve), 403);
    assert.equal(await statusOf(page, method, tokens.max), 200);
  }
});
