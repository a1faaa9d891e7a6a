import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "../../examples/room/functions.ts";
import { runExample } from "./run-example.ts";

test("somebody is in the room until the last of their devices has gone", async () => {
  await using cluster = await createTestCluster({ functions });
  const [phone, laptop] = [await cluster.connect(), await cluster.connect()];
  await phone.get("room", "r").join("ann");
  await laptop.get("room", "r").join("ann");
  for (const [device, names] of [
    [phone, ["ann"]],
    [laptop, []],
  ] as const) {
    await device.close();
    await cluster.advance(5_000);
    assert.deepEqual(await cluster.client.get("room", "r").names(), names);
  }
});

test("the program of the room sees bob go", async () => {
  assert.match(await runExample("room"), /^here: ann, bob\nbob's connection ends\nhere: ann/);
});
