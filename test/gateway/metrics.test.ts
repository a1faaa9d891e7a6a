/** `/metrics` and `/healthz` of a real node. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { scrapeMetrics } from "../support/scrape-metrics.ts";
import { startCartNode } from "./support/cart-node.ts";

const { node, origin } = await startCartNode();
after(() => node.leave());

test("a parser of Prometheus reads what the node and its functions did", async () => {
  await scrapeMetrics(origin);
  const cart = node.get("cart", "metered");
  for (let count = 0; count < 3; count += 1) await cart.add({ sku: "tea" });
  await assert.rejects(cart.refuse());
  const families = await scrapeMetrics(origin);
  const of = (name: string) => families.get(`latticework_${name}`)!.metrics[0]!;
  assert.deepEqual(of("calls_total"), { value: "4", labels: { function: "cart" } });
  assert.equal(of("call_errors_total").value, "1");
  assert.equal(of("ready").value, "1");
  assert.deepEqual(of("members"), { value: "1", labels: { status: "alive" } });
  assert.equal(of("replication_lag_commits").value, "0");
  assert.equal(of("call_duration_seconds").buckets?.["+Inf"], "4");
  for (const name of ["nodejs_eventloop_lag_p99_seconds", "process_resident_memory_bytes"]) {
    assert.ok(Number(families.get(name)?.metrics[0]?.value) >= 0, name);
  }
  for (const { help, name } of families.values()) assert.notEqual(help, "", name);
});

test("the start time of the process is there, and no gauge is named like a counter", async () => {
  const families = await scrapeMetrics(origin);
  const startedAt = Number(families.get("process_start_time_seconds")?.metrics[0]?.value);
  assert.ok(startedAt > 0 && startedAt <= Date.now() / 1_000 + 1);
  assert.ok(families.has("nodejs_active_handles_total"));
  const text = await (await fetch(`${origin}/metrics`)).text();
  assert.doesNotMatch(text, /^# TYPE \w+_total gauge$/m);
});

test("whoever asks for health learns yes or no", async () => {
  for (const question of ["live", "ready", "startup"]) {
    const answer = await fetch(`${origin}/healthz/${question}`);
    assert.deepEqual([answer.status, await answer.text()], [200, "yes\n"], question);
  }
  assert.equal((await fetch(`${origin}/healthz/constructor`)).status, 404);
});
