/** The client over HTTP with other processes: in workerd, and with nodes that are killed. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { build } from "esbuild";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { httpClient } from "../../src/entry/http.ts";
import { startProxy, startShop, type Fault, type Shop } from "../client/http/shop.ts";
import { RealCluster, smokeCluster } from "../support/real-cluster.ts";
import { requires } from "../support/requires.ts";

const worker = `
import { httpClient } from "./src/entry/http.ts";
const counter = httpClient({ nodes: ["http://localhost"] }).get("counter", "a");
const adding = { test: () => counter.add(1) };
export { adding as first, adding as second };`;

/** All that the worker fetches goes to the proxy. */
const configuration = (date: string, port: number): string => `
using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (services = [
  (name = "proxy", external = (address = "127.0.0.1:${port}", http = ())),
  (name = "worker", worker = (
    compatibilityDate = "${date}",
    modules = [(name = "worker.js", esModule = embed "worker.js")],
    globalOutbound = "proxy",
  )),
]);`;

// Only the later date has the option `cache`. Neither has the modules of Node.js.
for (const date of ["2024-01-01", "2025-06-01"]) {
  test(`workerd as of ${date} counts once through lost answers`, requires("workerd"), async () => {
    await using node = await startShop();
    const faults: Fault[] = ["drop", undefined, "drop", "cut", undefined, 502, "drop"];
    using proxy = await startProxy(node.address, () => faults.shift());
    const cwd = mkdtempSync(path.join(tmpdir(), "workerd-"));
    await build({
      stdin: { contents: worker, resolveDir: repositoryRoot },
      bundle: true,
      platform: "neutral",
      outfile: path.join(cwd, "worker.js"),
    });
    writeFileSync(path.join(cwd, "config.capnp"), configuration(date, proxy.port));
    await promisify(execFile)("workerd", ["test", "config.capnp"], { cwd });
    assert.deepEqual([await node.get("counter", "a").count(), faults], [2, []]);
  });
}

test("a call counts once when its primary is killed before the answer arrives", async (t) => {
  const functionsFile = "test/client/http/functions.ts";
  const cluster = await RealCluster.start({ ...smokeCluster, nodes: 3, functionsFile });
  t.after(() => cluster.close());
  await cluster.balanced();
  const primary = cluster.nodes[0]!;
  const [key = ""] = await cluster.keysLedBy(primary, "counter", 1);
  let killed: Promise<unknown> | undefined;
  using proxy = await startProxy(primary.address, async (attempt) => {
    if (attempt.kind !== "protected") return undefined;
    await (killed ??= primary.kill());
    return "drop";
  });
  const nodes = [proxy.url, ...cluster.addresses.slice(1)];
  const add = () => httpClient<Shop>({ nodes }).get("counter", key).add(1);
  let total = 0;
  // On a busy machine, the calls may avoid the proxy for a while.
  do {
    const counts = Array.from({ length: 30 }, () => ++total);
    assert.deepEqual(new Set(await Promise.all(counts.map(add))), new Set(counts));
  } while (killed === undefined);
  assert.equal(await add(), total + 1);
});
