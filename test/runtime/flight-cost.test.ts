/**
 * How many functions a test cluster and its client call for one flight of the example. Unlike time, this
 * count repeats exactly, so it shows at once when a change adds work to every commit or send.
 */
import assert from "node:assert/strict";
import { Session } from "node:inspector/promises";
import { test } from "node:test";

const [warmUpCount, flightCount] = [200, 400];
/** The count includes the test cluster's own functions. */
const callsMax = 7_260;

const flightAt = (number: number) => ({
  number,
  date: `2001/01/01 ${1_000 + number}`,
  delay: (number * 7) % 100,
  distance: 500,
  origin: `A${number % 7}`,
  destination: `B${number % 11}`,
});

test(`a flight takes at most ${callsMax} function calls on three nodes`, async (t) => {
  const session = new Session();
  session.connect();
  t.after(() => session.disconnect());
  await session.post("Profiler.enable");
  // Only functions that are compiled from now on are counted.
  await session.post("Profiler.startPreciseCoverage", { callCount: true });
  const { createTestCluster } = await import("../../src/entry/testing.ts");
  const { functions } = await import("../../examples/flights/functions.ts");
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 1, partitions: 16 });
  const callsOf = async (first: number, count: number): Promise<number> => {
    const flights = Array.from({ length: count }, (_, at) => flightAt(first + at));
    await Promise.all(flights.map((it) => cluster.client.get("airport", it.origin).depart(it)));
    await cluster.settled();
    const { result } = await session.post("Profiler.takePreciseCoverage");
    const counted = result
      .filter(({ url }) => url.startsWith("file:"))
      .flatMap((it) => it.functions);
    return counted.reduce((sum, { ranges }) => sum + ranges[0]!.count, 0) / count;
  };
  await callsOf(0, warmUpCount);
  const calls = await callsOf(warmUpCount, flightCount);
  assert.ok(calls > callsMax / 2 && calls <= callsMax, `${calls} calls`);
});
