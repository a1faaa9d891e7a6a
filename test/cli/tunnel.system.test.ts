/**
 * Commands through a tunnel to one node of a server's cluster. From here, the addresses that its nodes
 * advertise lead to another cluster, with the same name and the same ids.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { launchInspectable } from "../../scripts/cluster/launch-inspectable.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { LatticeNode } from "../../src/node/lattice-node.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { TcpProxy } from "../support/tcp-proxy.ts";
import { CliProcess, runCli } from "./cli-process.ts";

const note = defineFunction({
  state: { text: crdt.register("") },
  handlers: { write: (ctx, text: string) => ctx.state.text.set(text) },
  queries: { read: (ctx) => ctx.state.text.value },
});
const options = { functions: { note }, logger: "silent", minNodes: 2, replicas: 1 } as const;
const folder = mkdtempSync(path.join(tmpdir(), "latticework-tunnel-"));
const started: { close(): Promise<void> }[] = [];
after(async () => {
  await Promise.all(started.map((each) => each.close()));
  rmSync(folder, { recursive: true });
});

/** Two nodes that advertise `shown`, and reach each other where they really listen. */
async function startCluster(shown?: readonly string[]) {
  const ports = await pickPorts(2);
  const real = ports.map((port) => `ws://127.0.0.1:${port}`);
  const addresses = shown ?? real;
  const ways = new Map(addresses.map((address, at) => [address, real[at]!]));
  const nodes = await Promise.all(
    ports.map((port, at) =>
      launchInspectable(
        { ...options, listen: { port }, advertise: addresses[at], join: addresses },
        { ways, partitionCount: 16 },
      ),
    ),
  );
  const tunnel = await TcpProxy.to(real[0]!);
  started.push(tunnel, ...nodes.map((node) => ({ close: () => node.stop() })));
  await until("both lead", patienceMs, () => nodes.every((n) => n.status().primaries.length > 0));
  const run = async (...words: readonly string[]): Promise<string> => {
    const address = `${tunnel.address.replace("ws", "http")}/`;
    const { how, stdout, stderr } = await runCli([...words, "--node", address], { cwd: folder });
    return how === 0 ? stdout : `exit ${String(how)}: ${stderr}`;
  };
  return { addresses, nodes: nodes as [LatticeNode, LatticeNode], tunnel, run };
}

const laptop = await startCluster();
const server = await startCluster(laptop.addresses);
const keys = Array.from({ length: 40 }, (_, at) => `key-${at}`);
const noteOf = (node: LatticeNode, key: string) => node.get<typeof note>("note", key);
/** Led by the node that the tunnel does not lead to. */
const isFar = (key: string): boolean =>
  server.nodes[0].where("note", key).primary === server.nodes[1].identity.id;
// The first partitions that it takes over may hold none of the keys.
await until("the far node leads one of the keys", patienceMs, () => keys.some(isFar));
const far = keys.find(isFar)!;
// Several pages of a forwarded export, which end inside of characters.
const long = "€".repeat(200_000);
for (const key of keys) await noteOf(server.nodes[0], key).write(key === far ? long : key);

function textsIn(lines: string): Map<string, string> {
  assert.doesNotMatch(lines, /^exit/);
  const entries = lines
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line) as { key: string; state: { text: string } });
  return new Map(entries.map(({ key, state }) => [key, state.text]));
}

function assertLaptopUntouched(): void {
  for (const node of laptop.nodes) {
    assert.deepEqual([node.status().entities, node.status().leaving], [0, false]);
  }
}

test("an export has all keys of the server", async () => {
  const expected = new Map(keys.map((key) => [key, key === far ? long : key]));
  assert.deepEqual(textsIn(await server.run("state", "export")), expected);
});

test("a backup is taken and restored, but not over keys that only another node holds", async () => {
  assert.match(await server.run("state", "backup", "backup"), /^40 keys/);
  const [fresh, used] = [
    await startCluster(laptop.addresses),
    await startCluster(laptop.addresses),
  ];
  assert.match(await fresh.run("state", "restore", "backup"), /^40 keys restored/);
  assert.equal(await noteOf(fresh.nodes[0], far).read(), long);
  await noteOf(used.nodes[0], far).write("in use");
  assert.match(await used.run("state", "restore", "backup"), /already has keys/);
  assertLaptopUntouched();
});

test("imports, calls, watches and benchmarks reach the server", async (t) => {
  const line = JSON.stringify({ function: "note", key: far, state: { text: "imported" } });
  writeFileSync(path.join(folder, "in.ndjson"), line);
  assert.match(await server.run("state", "import", "in.ndjson", "--replace"), /^1 key written/);
  const watch = new CliProcess(["watch", `note/${far}`, "--node", server.tunnel.address]);
  t.after(() => watch.signal("SIGKILL"));
  await watch.said(/imported/);
  await server.run("call", `note/${far}`, "write", "called");
  await watch.said(/called/);
  assert.match(
    await server.run("bench", "note", "write", "x", "--seconds", "1", "--keys", "8"),
    /calls\/s/,
  );
  assertLaptopUntouched();
});

test("the keys of a function are deleted once no node defines it", async () => {
  const remove = ["state", "delete", "note", "--yes"];
  await server.nodes[0].reload({});
  assert.match(await server.run(...remove), /^exit 1: .*note is still defined/);
  await server.nodes[1].reload({});
  await until("both know", patienceMs, () =>
    server.nodes.every(({ registry }) => registry.catalogue("all").length === 0),
  );
  assert.match(await server.run(...remove.slice(0, -1)), /^exit 2: .*add --yes/);
  assert.match(await server.run("state", "delete", "nte"), /did you mean 'note'/);
  assert.match(await server.run(...remove), /^4\d keys of note deleted/);
  for (const node of server.nodes) assert.deepEqual(node.status().undefinedFunctions, []);
  assert.equal(await server.run("state", "export"), "");
  for (const node of server.nodes) await node.reload({ note });
  assert.equal(await noteOf(server.nodes[0], far).read(), "");
});

test("drain stops the server's node", async () => {
  const [, other] = server.nodes;
  assert.match(await server.run("drain", other.identity.id), /has handed over/);
  await other.stopped;
  assertLaptopUntouched();
});
