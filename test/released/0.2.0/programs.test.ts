/** Runs the programs of the released pages and examples, which print now what they printed then. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { format } from "node:util";
import { startNode } from "latticework/node";
import { values } from "./exports.ts";
import { functions } from "./pages/getting-started/functions.ts";

/** Returns what is printed until `run` has ended. */
async function printed(t: TestContext, run: () => Promise<unknown>): Promise<string> {
  const lines: string[] = [];
  const { mock } = t.mock.method(console, "log", (...words: unknown[]) => lines.push(format(...words)));
  await run();
  mock.restore();
  return lines.join("\n");
}

test("every exported value is there", () => {
  assert.equal(values.indexOf(undefined), -1);
});

test("README: a node and its cart", async (t) => {
  assert.equal(await printed(t, () => import("./pages/README/hello.ts")), "{ tea: 2 }");
});

test("getting started: a client votes", async (t) => {
  await using _node = await startNode({ functions, listen: { port: 7400 }, logger: "silent" });
  assert.match(await printed(t, () => import("./pages/getting-started/client.ts")), /soup: 1/);
});

// Cart, cron, flights, saga and session are the same as in the record of 0.1.0, which runs them.
const examples = {
  leaderboard: [/^at the end, all of them:\n {2}1\. zoe +1000$/m],
  orders: [/^pot: 1 for 2500 cents\ntea: 2 for 1200 cents\nopen: 2, 3, 1$/m, /^order 2 is paid \(requests: 2, charges: 1\)$/m],
  "rate-limiter": [/^ {2}phone +allowed, 2 left$/m, /later\n {2}phone +allowed/],
  redeliver: [/^sold while the shop is closed: 0$/m, /^sold after it opened: 3$/m],
  room: [/^here: ann, bob\nbob's connection ends\nhere: ann$/],
  trace: [/^bob, trace \w{32}\n {2}cart\/bob checkOut: checks out\n {2}price\/tea of: .*\n {2}shop\/main pay: was paid$/m],
};
for (const [name, lines] of Object.entries(examples)) {
  test(`example ${name}`, async (t) => {
    const text = await printed(t, () => import(`./examples/${name}/main.ts`));
    for (const line of lines) assert.match(text, line);
  });
}
