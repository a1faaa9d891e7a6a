/** Runs the programs of the released pages and examples, which print now what they printed then. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { connect } from "latticework/client";
import { startNode } from "latticework/node";
import { compareWithCount } from "./examples/flights/compare.ts";
import { countFlights } from "./examples/flights/count.ts";
import { functions as flightFunctions } from "./examples/flights/functions.ts";
import { readFlights } from "./examples/flights/records.ts";
import { Replay } from "./examples/flights/replay.ts";
import { functions } from "./pages/README/functions.ts";

/** Returns what is printed until `run` has ended. */
async function printed(t: TestContext, run: () => Promise<unknown>): Promise<string> {
  const lines: string[] = [];
  const { mock } = t.mock.method(console, "log", (...words: unknown[]) => lines.push(words.join(" ")));
  await run();
  mock.restore();
  return lines.join("\n");
}

test("README: a node, a second one that joins it, and a client", async (t) => {
  await using first = await startNode({ functions, listen: { port: 7400 }, logger: "silent" });
  const events = first.events();
  // Ends when its node has stopped, which is never.
  void import("./pages/README/node.ts");
  for await (const event of events) if (event.type === "member.joined") break;
  assert.equal(await printed(t, () => import("./pages/README/client.ts")), "2\n2");
});

const examples = {
  cart: [/^alice has 3 in her cart, bob 1$/m, /^the shop has sold: 1 × milk, 3 × tea$/m],
  cron: [/^2026-01-01T00:10:00.000Z report$/m, /^backup +ran 0 times, next 2026-01-01T03:05/m],
  leaderboard: [/^at the end, all of them:\n {2}1\. zoe +1000$/m],
  "rate-limiter": [/^ {2}phone +allowed, 2 left$/m, /later\n {2}phone +allowed/],
  saga: [/^ {2}tea: 25 = \d+ free \+ 0 reserved \+ \d+ taken$/m],
  session: [/^laptop read 200 times on [123] nodes: 0 times without the note$/m],
};
for (const [name, lines] of Object.entries(examples)) {
  test(`example ${name}`, async (t) => {
    const text = await printed(t, () => import(`./examples/${name}/main.ts`));
    for (const line of lines) assert.match(text, line);
  });
}

test("example flights: every flight counts once", async () => {
  const settings = { functions: flightFunctions, cluster: "flights", listen: { port: 0 }, logger: "error" } as const;
  await using first = await startNode(settings);
  await using second = await startNode({ ...settings, join: [first.address] });
  await using client = await connect<typeof flightFunctions>({ nodes: [first.address, second.address] });
  const flights = (await readFlights()).slice(0, 300);
  const replay = new Replay(client, flights, { concurrency: 16, progress: () => undefined });
  assert.equal((await replay.run()).answered, 300);
  // What a departure sends on arrives after its answer.
  for (;;) {
    const { lost, double, different } = await compareWithCount(client, countFlights(flights));
    assert.equal(double, 0);
    if (lost === 0 && different.length === 0) break;
  }
});
