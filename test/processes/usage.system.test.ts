/** Real nodes bill real clients. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { UsageEvent } from "../../src/entry/node.ts";
import { isThorough } from "../support/is-thorough.ts";
import { Project } from "./project.ts";
import { clusterSecret } from "../support/user.ts";

const functions = `
  import { crdt, defineFunction } from "latticework";
  export const auth = ({ token }) => ({ id: token, grants: [{ may: ["call", "query", "watch"] }] });
  export const meter = defineFunction({
    deadlineMs: 300000,
    state: { n: crdt.counter() },
    handlers: { add(ctx, text) { ctx.state.n.add(1); return text + text; } },
  });`;

interface Bill {
  readonly rows: readonly {
    principal: string;
    calls: number;
    cpuMs: number;
    bytesIn: number;
    bytesOut: number;
  }[];
}

async function billOf(project: Project): Promise<Bill["rows"]> {
  const { stdout } = await project.run(["usage", "usage.ndjson", "--by", "principal", "--json"]);
  return (JSON.parse(stdout) as Bill).rows.filter(({ principal }) => principal !== "");
}

test("the calls of three principals, a tenth of them retried, are billed as each made them", async (t) => {
  const project = new Project(t, { "functions.mjs": functions });
  project.env = { ...project.env, LATTICEWORK_SECRET: clusterSecret };
  const nodes = await project.startThree("--usage-file", "usage.ndjson");
  const unit = isThorough ? 10_000 : 1_000;
  const made = { ann: 5 * unit, bob: 3 * unit, cy: 2 * unit };
  const callers = Object.entries(made).map(async ([principal, count]) => {
    const get = await project.connect(nodes, principal);
    let next = 0;
    const lanes = Array.from({ length: 64 }, async () => {
      for (let at = next++; at < count; at = next++) {
        const isRetried = at % 10 === 0;
        const handle = get(
          "meter",
          `k${at % 500}`,
          isRetried ? { idempotencyKey: `call-${at}` } : {},
        );
        await handle["add"]!("tea");
        if (isRetried) await handle["add"]!("tea");
      }
    });
    await Promise.all(lanes);
  });
  await Promise.all(callers);
  for (const node of nodes) node.process.signal("SIGTERM");
  await Promise.all(nodes.map((node) => node.process.ended));
  const rows = await billOf(project);
  assert.deepEqual(
    rows.map(({ principal, calls, bytesIn, bytesOut }) => [principal, calls, bytesIn, bytesOut]),
    Object.entries(made).map(([principal, count]) => [principal, count, 4 * count, 7 * count]),
  );
  assert.ok(rows.every(({ cpuMs }) => cpuMs > 0));
});

test("a kill loses only the calls since the last window that was written", async (t) => {
  const script = `
    import { startNode } from "latticework/node";
    import { auth, meter } from "./meter.mjs";
    const usage = { to: "usage.ndjson", everyMs: 500 };
    const node = await startNode({ functions: { meter }, auth, usage, listen: { port: 0 }, logger: "silent" });
    console.log(node.address + "  cluster");
    await node.stopped;`;
  const project = new Project(t, { "meter.mjs": functions, "functions.mjs": script });
  const node = await project.start();
  const get = await project.connect([node], "ann");
  const events = (): UsageEvent[] =>
    readFileSync(project.at("usage.ndjson"), "utf8")
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line) as UsageEvent)
      .filter(({ subject }) => subject === "ann");
  const answeredAt: number[] = [];
  await until("three windows are written", patienceMs, async () => {
    for (let count = 0; count < 20; count++) {
      await get("meter", "a")["add"]!("tea");
      answeredAt.push(Date.now());
    }
    return events().length >= 3;
  });
  node.process.signal("SIGKILL");
  await node.process.ended;
  const writtenUpTo = Date.parse(events().at(-1)!.time);
  const [{ calls }] = (await billOf(project)) as [Bill["rows"][number]];
  assert.ok(
    calls >= answeredAt.filter((at) => at < writtenUpTo).length && calls <= answeredAt.length,
  );
  t.diagnostic(
    `${answeredAt.length - calls} of ${answeredAt.length} calls lost, of the last ${answeredAt.at(-1)! - writtenUpTo} ms`,
  );
});
