/**
 * Sends each request to both servers at the same time, so whatever else the machine does hits both.
 * Both run the built package.
 */
import assert from "node:assert/strict";
import { spawn, type ChildProcess } from "node:child_process";
import { Agent, request, type IncomingMessage } from "node:http";
import { availableParallelism } from "node:os";
import path from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import { repositoryRoot } from "../../../scripts/checks/source-files.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { collectorFlags } from "../../../src/platform/node/collector.ts";
import { eachIndex } from "../../lib/each-index.ts";
import { judgeRepetitions, judgeValue, number, type JudgedTarget } from "../../lib/verdicts.ts";
import { freePort, host } from "../../peers/program.ts";
import type { Usage } from "./app.ts";
import { routesBench } from "./bench.ts";

const { name } = routesBench;
const fullSize = { warmUpCount: 20_000, requestCount: 10_000, downloadBytes: 1e9 };
const smokeSize = { warmUpCount: 100, requestCount: 200, downloadBytes: 2e7 };
type Size = typeof fullSize;

const ratioMax = 1.3;
const concurrency = 16;
const keyCount = 1_000;
/** The reader pauses after each portion, and so reads at most 50 MB a second. */
const portion = { bytes: 5e6, pauseMs: 100 };
const startMsMax = 60_000;
/** Only an agent with a timeout closes an idle connection before the time that its server has announced. */
const agent = new Agent({ keepAlive: true, timeout: 600_000 });

type Method = "GET" | "POST";
type Ports = readonly [routes: number, embedded: number];

export async function measureRoutes(
  isSmoke: boolean,
  repetitions: number,
): Promise<JudgedTarget[]> {
  const size = isSmoke ? smokeSize : fullSize;
  const ports: Ports = [await freePort(), await freePort()];
  const servers = startServers(ports);
  try {
    await until("both servers answer", startMsMax, async () => {
      if (servers.some(({ exitCode }) => exitCode !== null))
        throw new Error("a server did not start");
      const answers = await Promise.allSettled(
        ports.map((port) => ask(port, "GET", "/counters/0")),
      );
      return answers.every(({ status }) => status === "fulfilled");
    });
    // The download comes first, because memory that a load has left behind would hide its growth.
    const growth = await growthInDownload(ports[0], size.downloadBytes);
    const says = `MiB that the node grows while a slow reader downloads ${number(size.downloadBytes / 1e6)} MB`;
    for (const method of ["POST", "GET"] as const) await load(ports, method, size.warmUpCount);
    return [
      ...(await compare(ports, "POST", size, repetitions)),
      ...(await compare(ports, "GET", size, repetitions)),
      judgeValue({ name, says }, growth / 2 ** 20),
    ];
  } finally {
    agent.destroy();
    for (const server of servers) server.kill("SIGKILL");
  }
}

/** The web server is given the flags of V8 that `latticework start` sets by itself. */
function startServers([routes, embedded]: Ports): ChildProcess[] {
  const start = [path.join(repositoryRoot, "dist/entry/cli.js"), "start", "as-routes.ts"];
  const cwd = path.join(repositoryRoot, "bench/cluster/routes");
  return [
    [...start, "--in-memory", "--log", "warn", "--host", host, "--port", `${routes}`],
    [...collectorFlags([], availableParallelism()), "embedded.ts", host, `${embedded}`],
  ].map((args) => spawn(process.execPath, args, { cwd, stdio: "ignore" }));
}

async function compare(ports: Ports, method: Method, { requestCount }: Size, repetitions: number) {
  const [routes, embedded]: [number[], number[]] = [[], []];
  for (let done = 0; done < repetitions; done++) {
    const before = await Promise.all(ports.map(usageOf));
    await load(ports, method, requestCount);
    const after = await Promise.all(ports.map(usageOf));
    for (const [at, times] of [routes, embedded].entries())
      times.push((after[at]!.processorUs - before[at]!.processorUs) / requestCount);
  }
  const ratios = routes.map((us, at) => us / embedded[at]!);
  return [
    judgeRepetitions({ name, says: `µs of processor time for a ${method} to a route` }, routes),
    judgeRepetitions({ name, says: "  the same on @hono/node-server" }, embedded),
    judgeRepetitions({ name, says: "  the ratio of the two", atMost: ratioMax }, ratios),
  ];
}

async function load(ports: Ports, method: Method, count: number): Promise<void> {
  const askBoth = async (at: number) => {
    // The servers take turns at being asked first.
    const order = at % 2 === 0 ? ports : ports.toReversed();
    const route = `/counters/k${at % keyCount}`;
    const answers = await Promise.all(
      order.map((port) => ask<{ count: number }>(port, method, route)),
    );
    assert.ok(answers.every((answer) => answer.count > 0));
  };
  await eachIndex(0, count, askBoth, concurrency);
}

/** Returns by how many bytes the server's resident size has exceeded that before the download. */
async function growthInDownload(port: number, byteCount: number): Promise<number> {
  const before = (await usageOf(port)).residentBytes;
  let [peak, readCount, pauseAtCount] = [before, 0, 0];
  for await (const chunk of await send(port, "GET", `/download/${byteCount}`)) {
    readCount += (chunk as Buffer).length;
    if (readCount < pauseAtCount) continue;
    pauseAtCount += portion.bytes;
    await pause(portion.pauseMs);
    peak = Math.max(peak, (await usageOf(port)).residentBytes);
  }
  assert.equal(readCount, byteCount);
  return peak - before;
}

function usageOf(port: number): Promise<Usage> {
  return ask(port, "GET", "/usage");
}

async function ask<T>(port: number, method: Method, route: string): Promise<T> {
  return (await json(await send(port, method, route))) as T;
}

async function send(port: number, method: Method, route: string): Promise<IncomingMessage> {
  const headers = method === "POST" ? { "content-type": "application/json" } : {};
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ agent, host, port, method, path: route, headers }, resolve)
      .on("error", reject)
      .end(method === "POST" ? '{"amount":1}' : undefined);
  });
  if (response.statusCode === 200) return response;
  response.resume();
  throw new Error(`${method} ${route} answered ${response.statusCode}`);
}
