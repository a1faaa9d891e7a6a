/** A value of as many levels as there may be crosses every layer: copies, watches, sends, timers, chains. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeValue, encodeValue } from "../../../src/codec/value-bytes.ts";
import type { Kind } from "../../../src/definition/kinds.ts";
import { kindDepthMax } from "../../../src/definition/checks/shape.ts";
import { httpClient } from "../../../src/entry/http.ts";
import { crdt, defineFunction, pipe, type LatticeError } from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";
import { maxValueDepth, type Value } from "../../../src/model/value.ts";
import { createTestCluster } from "../../../src/testing/test-cluster.ts";

const around = { record: (value: Value) => ({ in: value }), list: (value: Value) => [value] };

/** `levels` objects, or lists, around a leaf. */
function nested(leaf: Value, wrap: (value: Value) => Value = around.record): Value {
  return Array.from({ length: maxValueDepth }).reduce<Value>(wrap, leaf);
}

type AnyKind = Kind<unknown, unknown, unknown>;
interface AnyMap {
  at(key: string): AnyMap;
  set(key: string, value: Value): void;
}

const mapNames = Array.from({ length: kindDepthMax }, (_, level) => `level ${level}`);
const maps = mapNames.reduce<AnyKind>((of) => crdt.map(of), crdt.map<Value>());

const tree = defineFunction({
  state: {
    value: crdt.register<Value>(null),
    list: crdt.register<Value>(null),
    set: crdt.set<Value>(),
    maps,
  },
  handlers: {
    put(ctx, value: Value): Value {
      ctx.state.value.set(value);
      return value;
    },
    putAll(ctx, leaf: Value) {
      ctx.state.value.set(nested(leaf));
      ctx.state.list.set(nested(leaf, around.list));
      ctx.state.set.clear();
      ctx.state.set.add(nested(leaf));
      const innermost = mapNames.reduce((map, name) => map.at(name), ctx.state.maps as AnyMap);
      innermost.set("key", nested(leaf));
    },
    send(ctx, value: Value) {
      ctx.send(tree, "sent").put(value);
    },
    later(ctx, value: Value) {
      ctx.schedule("put", { inMs: 10 }, value);
    },
    grow: (_ctx, leaf: Value): Value => nested(leaf),
    refuse(ctx, value: Value): Value {
      return ctx.fail("failed_precondition", "as asked", value);
    },
  },
  queries: { value: (ctx): Value => ctx.state.value.value },
});
const functions = { tree };

function depthOf(value: unknown): number {
  if (typeof value !== "object" || value === null) return 0;
  return 1 + Math.max(0, ...Object.values(value).map(depthOf));
}

test("whoever watches the deepest state there can be sees it and its changes", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 1 });
  const oak = cluster.client.get("tree", "oak");
  await oak.putAll(1);
  const states = oak.watch()[Symbol.asyncIterator]();
  for (const leaf of [1, 2, "three"]) {
    if (leaf !== 1) await oak.putAll(leaf);
    const state = (await states.next()).value as { readonly value: Value; readonly list: Value };
    assert.equal(depthOf(state), maxValueDepth + kindDepthMax + 2);
    assert.deepEqual(state.value, nested(leaf));
    assert.deepEqual(state.list, nested(leaf, around.list));
  }
  for (const node of cluster.nodes) assert.equal(node.status().counters.defects, 0);
});

test("calls, sends, timers, chains, refusals and takeovers carry it", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 2 });
  const at = (key: string) => cluster.client.get("tree", key);
  const deep = nested("leaf");
  assert.deepEqual(await at("a").put(deep), deep);
  await at("a").send(deep);
  await at("a").later(nested("later"));
  await cluster.advance(10);
  await cluster.settled();
  assert.deepEqual(await at("sent").value(), deep);
  assert.deepEqual(await at("a").value(), nested("later"));
  assert.deepEqual(await pipe(at("b").grow, at("c").put, at("d").put)("leaf"), deep);
  await assert.rejects(at("a").refuse(deep), (error: LatticeError) => {
    assert.deepEqual(error.data, deep);
    return true;
  });
  cluster.crash(cluster.primaryOf("tree", "d"));
  assert.deepEqual(await at("d").value(), deep);
  for (const node of cluster.nodes) {
    if (node.isRunning) assert.equal(node.status().counters.defects, 0);
  }
});

test("a node refuses an input with one level more, from a client that has not checked it", async (t) => {
  const node = await startNode({ functions, listen: { port: 0 }, partitions: 1, logger: "silent" });
  t.after(() => node.leave());
  const client = httpClient<typeof functions>({
    nodes: [node.address.replace("ws", "http")],
    async fetch(request) {
      const call = decodeValue(new Uint8Array(await request.arrayBuffer())) as object;
      const body = encodeValue({ ...call, input: encodeValue([nested(1)]) }).slice();
      return fetch(request.url, { method: "POST", headers: request.headers, body });
    },
  });
  const refusal = { code: "invalid_argument", message: /encoded value is nested deeper than 64/ };
  await assert.rejects(client.get("tree", "a").grow(1), refusal);
  await assert.rejects(client.get("tree", "a").value(), refusal);
});
