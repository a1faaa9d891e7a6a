/** Samples of the state that connectors store in version 0.3.0. Later versions must go on from them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "latticework";
import { defineSink, defineSource } from "latticework/connectors";
import { positionFrom } from "../../src/connectors/brokers/jet-stream-position.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";

const samples = {
  out: {
    queue: { 1: ["m2", 2, 100, "waiting"] },
    first: 1,
    bytes: 100,
    problem: "gone",
    failures: 1,
    aside: { 0: ["m1", 1, 100, "rejected"] },
    asideBytes: 100,
    isStopped: true,
    abandoned: ["a task"],
  },
  readings: {
    mode: "stopped",
    position: "7 2026-01-01T00:00:00Z",
    detailedPosition: "7 2026-01-01T00:00:00Z\u001e+5 2026-01-02T00:00:00.5Z",
    problem: "gaps",
    loss: { problem: "gaps", resumeAfter: "7" },
  },
};

test("a stopped sink and a stopped source go on from their stored state", async () => {
  const published: unknown[] = [];
  const positions: unknown[] = [];
  const out = defineSink({
    to: { publish: ({ data }) => Promise.resolve(void published.push(data)) },
  });
  const meter = defineFunction({ state: {}, handlers: { read: () => undefined } });
  const readings = defineSource({
    from: {
      read({ after }) {
        positions.push(positionFrom(after!));
        return Promise.resolve({ lost: "gaps" });
      },
      locate: (id) => Promise.resolve(id),
    },
    to: meter,
    handler: "read",
    route: () => undefined,
  });
  const cluster = new VirtualCluster();
  await cluster.form(["a"], { functions: { out, meter, readings }, partitionCount: 16 });
  const node = cluster.node("a");
  for (const [name, state] of Object.entries(samples)) {
    await cluster.settled(node.writeState({ function: name, key: "0", state }));
  }

  await cluster.settled(node.get<typeof out>("out", "0").resend());
  await cluster.sleep(5_000);
  assert.deepEqual(published, ["waiting", "rejected"]);

  const source = node.get<typeof readings>("readings", "0");
  assert.equal((await cluster.settled(source.status())).resumeAfter, "7");
  await cluster.settled(source.start());
  assert.deepEqual(positions, [
    {
      sequence: 7,
      created: "2026-01-01T00:00:00Z",
      gapsUpTo: 5,
      newestTime: "2026-01-02T00:00:00.5Z",
    },
  ]);
});
