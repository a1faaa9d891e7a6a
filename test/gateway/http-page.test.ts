/** The lines of docs/http.md, run as a reader would paste them. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { startNode } from "../../src/entry/node.ts";
import { requires } from "../support/requires.ts";
import { scrapeMetrics } from "../support/scrape-metrics.ts";

const page = readFileSync(path.join(repositoryRoot, "docs/http.md"), "utf8");
const shell = promisify(execFile);

const account = defineFunction({
  state: { balance: crdt.counter() },
  handlers: {
    deposit(ctx, amount: number) {
      ctx.state.balance.add(amount);
      return ctx.state.balance.value;
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});

test("the curl lines of the page answer what it says", requires("curl"), async () => {
  await using node = await startNode({
    functions: { account },
    listen: { port: 0 },
    logger: "silent",
  });
  const origin = node.address.replace("ws:", "http:");
  const lines = [...page.matchAll(/^(curl .*?) +# (.*)$/gm)];
  assert.ok(lines.length >= 5);
  for (const [, line = "", said] of lines) {
    const command = line.replace("http://127.0.0.1:7400", origin).replace("curl", "curl -sS");
    const { stdout } = await shell("sh", ["-c", command]);
    assert.equal(stdout, said, line);
  }
});

test("the alerts of docs/monitoring.md name metrics that exist", async () => {
  await using node = await startNode({ functions: {}, listen: { port: 0 }, logger: "silent" });
  const families = await scrapeMetrics(node.address.replace("ws:", "http:"));
  const monitoring = readFileSync(path.join(repositoryRoot, "docs/monitoring.md"), "utf8");
  const [alerts = ""] = /^### Alerts$.*?^#/ms.exec(monitoring) ?? [];
  const names = alerts.match(/(?<=`)(?:[a-z]+(?:_[a-z]+)+|members|full)\b/g) ?? [];
  assert.ok(names.length >= 5);
  for (const name of names) assert.ok(families.has(`latticework_${name}`), name);
});
