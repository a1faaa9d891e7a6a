/** Writes many counters once, and later reads the resident size of each node from the system. */
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { repositoryRoot } from "../../../scripts/checks/source-files.ts";
import type * as clients from "../../../src/entry/client.ts";
import { eachIndex } from "../../lib/each-index.ts";
import { ownFolder } from "../../lib/own-folder.ts";
import { judgeValue, number, type JudgedTarget } from "../../lib/verdicts.ts";
import { freePort, host } from "../../peers/program.ts";
import type { Functions } from "../functions.ts";
import { residentBench } from "./bench.ts";

const fullSize = { keyCount: 1_000_000, restS: 120 };
const smokeSize = { keyCount: 2_000, restS: 1 };
const mebibytesMax = 450;
const source = `import { crdt, defineFunction } from "latticework";
export const counter = defineFunction({
  state: { count: crdt.counter() },
  handlers: { increment: (ctx) => void ctx.state.count.add(1) },
});`;

export async function measureResident(isSmoke: boolean): Promise<JudgedTarget[]> {
  const { keyCount, restS } = isSmoke ? smokeSize : fullSize;
  const checkout = path.resolve(process.env["BENCH_CHECKOUT"] ?? repositoryRoot);
  const ports = [await freePort(), await freePort(), await freePort()];
  const nodes = startNodes(checkout, ports);
  try {
    while ((await Promise.all(ports.map(isSpread))).includes(false)) {
      if (nodes.some(({ exitCode }) => exitCode !== null)) throw new Error("a node did not start");
      await pause(200);
    }
    const entry = pathToFileURL(path.join(checkout, "dist/entry/client.js")).href;
    const { connect } = (await import(entry)) as typeof clients;
    await using client = await connect<Functions>({
      nodes: ports.map(addressOf),
      timeoutMs: 60_000,
    });
    await eachIndex(0, keyCount, (at) => client.get("counter", `k${at}`).increment(), 256);
    await pause(restS * 1_000);
    const says = `MiB resident in the largest node, ${restS} s after ${number(keyCount)} counters were written`;
    const largest = Math.max(...nodes.map(residentMebibytesOf));
    return [judgeValue({ name: residentBench.name, says, limit: mebibytesMax }, largest)];
  } finally {
    for (const node of nodes) node.kill("SIGKILL");
  }
}

function startNodes(checkout: string, ports: readonly number[]): ChildProcess[] {
  const cwd = ownFolder();
  mkdirSync(path.join(cwd, "node_modules"));
  symlinkSync(checkout, path.join(cwd, "node_modules/latticework"));
  writeFileSync(path.join(cwd, "functions.mjs"), source);
  const start = [path.join(checkout, "dist/entry/cli.js"), "start"];
  const help = execFileSync(process.execPath, [...start, "--help"], { encoding: "utf8" });
  // A release without this flag keeps no data by default.
  const storage = help.includes("--in-memory") ? ["--in-memory"] : [];
  return ports.map((port, at) => {
    const join = at === 0 ? [] : ["--join", addressOf(ports[0]!)];
    const flags = [...storage, ...join, "--host", host, "--port", String(port)];
    return spawn(process.execPath, [...start, "functions.mjs", ...flags], { cwd, stdio: "ignore" });
  });
}

function addressOf(port: number): string {
  return `ws://${host}:${port}`;
}

/** Whether a node leads its share of the partitions, and all of those have their copies. */
async function isSpread(port: number): Promise<boolean> {
  const response = await fetch(`http://${host}:${port}/admin/status`).catch(() => undefined);
  if (response?.ok !== true) return false;
  const { underReplicated, primaries, partitionCount } = (await response.json()) as {
    underReplicated: unknown[];
    primaries: unknown[];
    partitionCount: number;
  };
  const share = primaries.length / partitionCount;
  return underReplicated.length === 0 && share > 1 / 6 && share < 1 / 2;
}

function residentMebibytesOf({ pid }: ChildProcess): number {
  return Number(execFileSync("ps", ["-o", "rss=", "-p", String(pid)], { encoding: "utf8" })) / 1024;
}
