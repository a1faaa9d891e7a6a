/** What operators see of index builds, and that a deploy which waits for one outlasts a proxy's patience. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { createServer, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { NodeStatus } from "../../src/node/status.ts";
import { CliProcess } from "../cli/cli-process.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { scrapeMetrics } from "../support/scrape-metrics.ts";
import { httpOf, Project, type ProjectNode } from "./project.ts";

/** While the file `slow` exists, building this index takes minutes. */
const code = (prefix: string): string => `
  import { existsSync } from "node:fs";
  import { crdt, defineFunction } from "latticework";
  const slowly = () => existsSync("slow") && Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60);
  export const order = defineFunction({
    state: { customer: crdt.register("") },
    index: { customer: (state) => (slowly(), "${prefix}" + state.customer.value) },
    handlers: { place: ({ state }) => void state.customer.set("ann") },
  });`;
const files = { "functions.mjs": code(""), "two.mjs": code("2"), "three.mjs": code("3") };

async function fill(
  project: Project,
  nodes: readonly ProjectNode[],
  keyCount = 4_000,
): Promise<void> {
  const get = await project.connect(nodes);
  let next = 0;
  const place = async (): Promise<void> => {
    while (next < keyCount) await get("order", `o${next++}`)["place"]!();
  };
  await Promise.all(Array.from({ length: 50 }, place));
  await get.close();
  const counted = await project.run(["total", "order", "--node", nodes[0]!.address]);
  assert.equal(counted.how, 0, counted.stderr);
  await untilHealthy(project, nodes[0]!);
}

function untilHealthy(project: Project, { address }: ProjectNode): Promise<unknown> {
  const isHealthy = async () => (await project.run(["status", "--node", address])).how === 0;
  return until("status exits with 0", patienceMs, isHealthy);
}

async function statusOf(node: ProjectNode): Promise<NodeStatus> {
  return (await (await fetch(httpOf(node, "admin/status"))).json()) as NodeStatus;
}

function untilBuilding(node: ProjectNode, purpose: string): Promise<unknown> {
  return until(`a build for ${purpose}`, patienceMs, async () => {
    const { indexBuilds = [] } = await statusOf(node);
    return indexBuilds.some((build) => build.purpose === purpose);
  });
}

async function builtRatioOf(node: ProjectNode): Promise<number> {
  const families = await scrapeMetrics(node.address.replace("ws", "http"));
  const { metrics } = families.get("latticework_index_built_ratio")!;
  return Number(metrics.find(({ labels }) => labels?.["function"] === "order")!.value);
}

async function readinessOf(node: ProjectNode): Promise<number> {
  return (await fetch(httpOf(node, "healthz/ready"))).status;
}

/** A reverse proxy, in which the test ends the open deploys as a timeout would. */
async function startProxy(t: TestContext, port: () => number) {
  const open = new Set<ServerResponse>();
  let deployCount = 0;
  const server = createServer((from, to) => {
    const { method, url: path, headers } = from;
    const upstream = request(
      { host: "127.0.0.1", port: port(), method, path, headers },
      (answer) => {
        if (!to.headersSent) answer.pipe(to.writeHead(answer.statusCode!, answer.headers));
      },
    );
    upstream.on("error", () => to.headersSent || to.writeHead(502).end());
    to.on("close", () => (open.delete(to), upstream.destroy()));
    from.pipe(upstream);
    if (method === "POST") from.on("end", () => (open.add(to), (deployCount += 1)));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => (server.closeAllConnections(), server.close()));
  return {
    address: `ws://127.0.0.1:${(server.address() as AddressInfo).port}`,
    deployCount: () => deployCount,
    async cut(how: (response: ServerResponse) => void): Promise<void> {
      await until("a deploy is open", patienceMs, () => open.size > 0);
      for (const response of open) how(response);
      open.clear();
    },
  };
}

function startDeploy(project: Project, file: string, address: string): CliProcess {
  const words = ["deploy", file, "--trial", "0s", "--node", address];
  const command = new CliProcess(words, { cwd: project.folder });
  project.atEnd(() => (command.signal("SIGKILL"), command.ended));
  return command;
}

test("a node that builds for searches is ready for calls, and says everywhere what it builds", async (t) => {
  const project = new Project(t, files);
  const flags = ["--id", "a", "--data-dir", "data"];
  const first = await project.start(...flags);
  await fill(project, [first]);
  first.process.signal("SIGTERM");
  await first.process.ended;
  project.write("slow", "");
  const node = await project.start(...flags);
  await untilBuilding(node, "searches");
  assert.equal(await readinessOf(node), 200);
  const said = /a builds the index of order while searches wait: \d+ % done/;
  const status = await project.run(["status", "--node", node.address]);
  assert.match(status.stderr, said);
  assert.equal(status.how, 5);
  assert.match((await project.run(["doctor", "--node", node.address])).stdout, said);
  assert.ok((await builtRatioOf(node)) < 1, "the metric shows the build");
  await node.process.said(/"percent":\d+,"msg":"builds the index of order for searches/);
  rmSync(project.at("slow"));
  await node.process.said(/no longer builds the index of order for searches/);
  assert.equal(await builtRatioOf(node), 1);
  await untilHealthy(project, node);
});

test("a restarted node holds up a rolling restart until it could take over", async (t) => {
  const project = new Project(t, files);
  const ports = await pickPorts(3);
  const join = ports.flatMap((port) => ["--join", `ws://127.0.0.1:${port}`]);
  const start = (n: number) =>
    project.start("--port", `${ports[n]}`, "--data-dir", `d${n}`, "--min-nodes", "2", ...join);
  const nodes = await Promise.all([0, 1, 2].map(start));
  await fill(project, nodes);
  nodes[2]!.process.signal("SIGTERM");
  await nodes[2]!.process.ended;
  project.write("slow", "");
  const node = await start(2);
  assert.equal(await readinessOf(node), 503);
  await untilBuilding(node, "takeover");
  assert.deepEqual(await Promise.all([nodes[0]!, node].map(readinessOf)), [200, 503]);
  const status = await project.run(["status", "--node", nodes[0]!.address]);
  assert.match(status.stderr, /builds? the index of order for a takeover: \d+ % done/);
  assert.equal(status.how, 5);
  rmSync(project.at("slow"));
  await until("it is ready", patienceMs, async () => (await readinessOf(node)) === 200);
  await untilHealthy(project, node);
});

test("a deploy shows its progress, and outlasts a proxy that cuts it again and again", async (t) => {
  const project = new Project(t, files);
  const [port] = await pickPorts(1);
  const proxy = await startProxy(t, () => port!);
  const node = await project.start("--port", `${port}`, "--accept-deploys");
  await fill(project, [node]);
  project.write("slow", "");
  const deploy = startDeploy(project, "two.mjs", proxy.address);
  await untilBuilding(node, "deploy");
  const status = await project.run(["status", "--node", node.address]);
  assert.match(status.stderr, /builds the index of order for a deploy or rollback: \d+ % done/);
  assert.equal(status.how, 0);
  await proxy.cut((response) => response.writeHead(504).end("<h1>Gateway Timeout</h1>"));
  await proxy.cut((response) => response.destroy());
  await proxy.cut((response) => response.writeHead(502).end('{"code":502}'));
  await deploy.said(/checking the data +[\d,]+ key/);
  rmSync(project.at("slow"));
  const { stdout, stderr, how } = await deploy.ended;
  assert.match(stdout, /^release 1 \(two.mjs, \w{8}\) runs on 1 node/, stderr);
  assert.deepEqual([how, proxy.deployCount()], [0, 4]);
});

test("a deploy that a later one replaces says so, also through a proxy that has cut it", async (t) => {
  const project = new Project(t, files);
  const node = await project.start("--accept-deploys");
  const proxy = await startProxy(t, () => Number(new URL(node.address).port));
  await fill(project, [node]);
  project.write("slow", "");
  const earlier = startDeploy(project, "two.mjs", proxy.address);
  await untilBuilding(node, "deploy");
  await proxy.cut((response) => response.destroy());
  await until("it has asked again", patienceMs, () => proxy.deployCount() === 2);
  const later = startDeploy(project, "three.mjs", node.address);
  const { stderr, how } = await earlier.ended;
  assert.match(stderr, /nothing was changed: another deploy or rollback has begun since/);
  assert.equal(how, 1);
  rmSync(project.at("slow"));
  assert.match((await later.ended).stdout, /^release 1 \(three.mjs/);
});

test("behind a load balancer, a deploy is not repeated after its node has died", async (t) => {
  const project = new Project(t, files);
  const nodes = await project.startThree("--accept-deploys");
  let chosen = nodes[0]!;
  const proxy = await startProxy(t, () => Number(new URL(chosen.address).port));
  await fill(project, nodes);
  project.write("slow", "");
  const deploy = startDeploy(project, "two.mjs", proxy.address);
  await untilBuilding(nodes[1]!, "deploy");
  await proxy.cut((response) => response.destroy());
  await until("it has asked again", patienceMs, () => proxy.deployCount() === 2);
  chosen = nodes[1]!;
  nodes[0]!.process.signal("SIGKILL");
  await nodes[0]!.process.ended;
  rmSync(project.at("slow"));
  const { stderr, how } = await deploy.ended;
  assert.match(stderr, /the deploy was interrupted, and no node that answers has it: .* repeat it/);
  assert.deepEqual([how, proxy.deployCount()], [3, 2]);
});

test("without memory to build ahead, doctor and deploy say that searches will wait", async (t) => {
  // A node learns how much of its memory is live only from a collection that frees something.
  const ballast = `
    globalThis.ballast = Array.from({ length: 130 }, () => Array(2 ** 17).fill(0.5));
    setInterval(() => {
      globalThis.garbage = globalThis.garbage ? undefined : Array(2 ** 21).fill(0.5);
      gc();
    }, 2000).unref();`;
  const project = new Project(t, { ...files, "functions.mjs": ballast + code("") });
  project.env = { NODE_OPTIONS: "--max-old-space-size=256 --expose-gc" };
  const nodes = await project.startThree("--accept-deploys");
  const at = ["--node", nodes[0]!.address];
  await fill(project, nodes, 200);
  await until("the standby is missing", patienceMs, async () => {
    const statuses = await Promise.all(nodes.map(statusOf));
    return statuses.every(({ missingStandbys }) => missingStandbys !== undefined);
  });
  const doctor = await project.run(["doctor", ...at]);
  assert.match(doctor.stdout, /⚠ .* too little memory to keep the index of order .* about \d+ s/);
  assert.deepEqual([doctor.how, (await project.run(["status", ...at])).how], [0, 0]);
  const { stderr, how } = await project.run(["deploy", "two.mjs", "--trial", "0s", ...at]);
  assert.match(stderr, /searches wait while \S+ builds its indexes: it has too little memory/);
  assert.equal(how, 0);
});
