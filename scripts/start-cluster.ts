/**
 * `npm start`: the whole story on real data. Three node processes, 20,000 flights through them, one
 * node killed in the middle, a fresh client that compares every airport and route with a plain
 * count of the file. On a terminal the cluster then keeps running and shows its console; with `CI`
 * set it ends.
 */
import { execFile } from "node:child_process";
import { createWriteStream, existsSync, readdirSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs, promisify } from "node:util";
import { connect } from "latticework/client";
import type { NodeStatus } from "latticework/node";
import type { Comparison } from "../examples/flights/compare.ts";
import { Board } from "../examples/flights/board.ts";
import { routeKey, type Functions } from "../examples/flights/functions.ts";
import { readFlights } from "../examples/flights/records.ts";
import { Replay, type ReplayResult } from "../examples/flights/replay.ts";
import { repositoryRoot } from "./checks/source-files.ts";
import { freePorts } from "./cluster/free-ports.ts";
import { leadTheirShares } from "./cluster/lead-their-shares.ts";
import { NodeProcess } from "./cluster/node-process.ts";
import { openBrowser } from "./cluster/open-browser.ts";
import { Progress } from "./cluster/progress.ts";
import { unequalPartitions } from "./cluster/unequal-partitions.ts";
import { until } from "./cluster/until.ts";
import { consoleAddress } from "../src/cli/console-address.ts";
import { defaultPartitionCount, isPartitionCount } from "../src/ring/partition.ts";
import { prepare } from "./launch/prepare.mjs";
import { bundle } from "./programs/bundle.ts";

const usage = `Usage: npm start [-- options]

  --control      the same without protection: answers before replication, blind retries; exits 1
  --data-dir DIR nodes keep their data in this new folder, and all are killed before the count
  --flights N    only the first N of 20,000
  --partitions N of the key space, a power of two (default 256)
  --record FILE  write every answered call, one line of JSON each
  --json FILE    write what was counted
  --help         this text

Exit codes: 0 exact, 1 lost or double, 2 wrong options, 3 the killed node had nothing to lose
`;

const exits = { exact: 0, inexact: 1, usage: 2, provedNothing: 3 } as const;
const inCi = process.env["CI"] !== undefined && process.env["CI"] !== "";
const nodeCount = 3;
const firstPort = 7400;
/** Calls in flight at once. */
const concurrency = 256;
/** Share of the replay after which a node is killed. */
const killAt = 0.5;
const settleTimeoutMs = 60_000;
const askEveryMs = 10;
const functionsFile = fileURLToPath(new URL("../examples/flights/functions.ts", import.meta.url));
const verifyFile = fileURLToPath(new URL("../examples/flights/verify.ts", import.meta.url));

interface Kill {
  readonly pid: number;
  readonly node: string;
  readonly callsInFlight: number;
  readonly partitionsLed: number;
  readonly atCall: number;
}

/** What happened, as the table shows it. */
interface Story {
  readonly killed: Kill;
  /** The nodes that run in the end. */
  readonly alive: readonly NodeProcess[];
  readonly result: ReplayResult;
  readonly last: readonly NodeStatus[];
  readonly comparison: Comparison;
  /** Partitions of which two owners hold different copies. */
  readonly unequalCopies: number;
}

interface Options {
  readonly control: boolean;
  readonly flights: number;
  readonly partitions: number;
  readonly dataDir: string | undefined;
  readonly record?: string | undefined;
  readonly json?: string | undefined;
}

/** @throws Error that says what is wrong with the arguments */
function readOptions(): Options | "help" {
  const { values } = parseArgs({
    options: {
      control: { type: "boolean", default: false },
      flights: { type: "string", default: "20000" },
      partitions: { type: "string", default: String(defaultPartitionCount) },
      "data-dir": { type: "string" },
      record: { type: "string" },
      json: { type: "string" },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) return "help";
  const flights = Number(values.flights);
  const partitions = Number(values.partitions);
  if (!Number.isSafeInteger(flights) || flights < 1) {
    throw new Error(`--flights takes a whole number from 1, not ${values.flights}`);
  }
  // Each of the nodes leads some.
  if (!isPartitionCount(partitions) || partitions < 16) {
    throw new Error(`--partitions takes a power of two from 16, not ${values.partitions}`);
  }
  const dataDir = values["data-dir"];
  if (dataDir !== undefined && existsSync(dataDir) && readdirSync(dataDir).length > 0) {
    throw new Error(`${dataDir} is not empty: the count starts from nothing, so name a new folder`);
  }
  return { ...values, flights, partitions, dataDir };
}

async function main(): Promise<number> {
  let options: Options | "help";
  try {
    options = readOptions();
  } catch (error) {
    console.error(`✖ ${(error as Error).message}\n\n${usage}`);
    return exits.usage;
  }
  if (options === "help") {
    process.stdout.write(usage);
    return exits.exact;
  }
  return demonstrate(options);
}

async function demonstrate(options: Options): Promise<number> {
  const nodes = await startNodes(options);
  const [[verifier = ""]] = await Promise.all([
    bundle([verifyFile]),
    balanced(nodes, options.partitions),
  ]);
  const story = await tell(nodes, verifier, options);
  printTable(story);
  const { alive, comparison, unequalCopies } = story;
  const exit = exitOf(story);
  console.log(`\nlost ${comparison.lost}, double ${comparison.double}`);
  if (exit === exits.provedNothing) {
    console.log("proved nothing: the killed node had nothing to lose");
  }
  if (options.json !== undefined) {
    const counts = { ...countsOf(story), unequalCopies, exit };
    await writeFile(options.json, `${JSON.stringify(counts, null, 2)}\n`);
  }
  const staysUp = !inCi && exit === exits.exact && process.stdout.isTTY;
  const running = staysUp ? await keepRunning(story, options) : alive;
  await Promise.all(running.map((node) => node.leave()));
  return exit;
}

function exitOf({ killed, comparison, unequalCopies }: Story): number {
  if (killed.callsInFlight === 0 || killed.partitionsLed === 0) return exits.provedNothing;
  const { lost, double, different } = comparison;
  return lost + double + different.length + unequalCopies === 0 ? exits.exact : exits.inexact;
}

/**
 * The replay, the kill in the middle of it, and the comparison at its end.
 * @param verifier the bundle of the program that compares
 */
async function tell(
  nodes: readonly NodeProcess[],
  verifier: string,
  options: Options,
): Promise<Story> {
  const flights = (await readFlights()).slice(0, options.flights);
  const addresses = nodes.map((node) => node.address);
  const client = await connect<Functions>({ nodes: addresses, protection: !options.control });
  const board = new Board(client);
  const record = options.record === undefined ? undefined : createWriteStream(options.record);

  console.log(`\nReplaying ${flights.length} flights, ${concurrency} calls at once`);
  const progress = new Progress("flights", flights.length);
  const victim = nodes[nodes.length - 1]!;
  const { primaries } = await victim.status();
  const kills: Kill[] = [];
  const replay = new Replay(client, flights, {
    concurrency,
    careless: options.control,
    progress: (answered) => {
      if (answered >= flights.length * killAt && kills.length === 0) {
        kills.push(kill(victim, primaries.length, replay));
      }
      progress.update(answered, board.line());
    },
    record: (call) => void record?.write(`${JSON.stringify(call)}\n`),
  });
  const result = await replay.run();
  progress.end();
  const [killed] = kills;
  if (killed === undefined) throw new Error("no node was killed");
  let alive = nodes.filter((node) => node.pid !== killed.pid);
  const last = await outboxesEmpty(alive);
  board.close();
  await client.close();
  if (record !== undefined) await new Promise<void>((resolve) => record.end(resolve));
  if (options.dataDir !== undefined) {
    console.log("Killing the other nodes too: only their data folders are left");
    await Promise.all(alive.map((node) => node.kill()));
    alive = await startNodes(options);
  }

  console.log("Comparing every airport and route in a fresh client process");
  const comparison = await verifyInOtherProcess(verifier, [
    ...["--flights", String(options.flights)],
    ...(options.record === undefined ? [] : ["--record", options.record]),
    ...alive.map((node) => node.address),
  ]);
  return { killed, alive, result, last, comparison, unequalCopies: await copiesAtRest(alive) };
}

async function startNodes(options: Options): Promise<NodeProcess[]> {
  console.log(`Starting ${nodeCount} nodes`);
  const [port = 0, ...otherPorts] = await freePorts(nodeCount, inCi ? 0 : firstPort);
  const first = await startNode({ number: 1, port }, options);
  const others = otherPorts.map((port, at) =>
    startNode({ number: at + 2, port, through: first }, options),
  );
  const nodes = [first, ...(await Promise.all(others))];
  nodes.forEach(announce);
  return nodes;
}

/** Where a node runs, and how it finds the others. */
interface Place {
  /** Counts from 1, and names the node's data folder. */
  readonly number: number;
  readonly port: number;
  /** The node to join through. */
  readonly through?: NodeProcess | undefined;
}

function startNode(
  { number, port, through }: Place,
  { partitions, dataDir }: Options,
): Promise<NodeProcess> {
  const join = through === undefined ? [] : ["--join", through.address];
  const folder = dataDir && path.resolve(dataDir, `node-${number}`);
  const args = [
    ...["--port", String(port), "--functions", functionsFile, "--cluster", "flights"],
    ...["--partitions", String(partitions), ...join],
    ...(folder === undefined ? [] : ["--data-dir", folder, "--durable"]),
  ];
  // As in `latticework start`, source maps stay off: each node would have to read and parse them.
  const flags = ["--no-enable-source-maps"];
  return NodeProcess.start(args, { flags });
}

function announce({ address, pid }: NodeProcess): void {
  console.log(`  ● ${address}  pid ${pid}`);
}

/** Every partition has all its copies, and every node leads its share. */
async function balanced(nodes: readonly NodeProcess[], partitions: number): Promise<void> {
  process.stdout.write(`Spreading ${partitions} partitions … `);
  const startedAt = performance.now();
  const isBalanced = async (): Promise<boolean> => {
    const all = await Promise.all(nodes.map((node) => node.status()));
    const led = all.reduce((sum, status) => sum + status.primaries.length, 0);
    const areWhole = all.every(({ underReplicated }) => underReplicated.length === 0);
    return led === partitions && areWhole && leadTheirShares(all);
  };
  await until("all partitions have three copies", settleTimeoutMs, isBalanced);
  console.log(`${((performance.now() - startedAt) / 1_000).toFixed(1)} s`);
}

/** At once: nodes that were asked something first would have answered many calls meanwhile. */
function kill(victim: NodeProcess, partitionsLed: number, replay: Replay): Kill {
  const { pid, id } = victim;
  const { inFlight: callsInFlight, answered: atCall } = replay;
  victim.signal("SIGKILL");
  replay.nodeLost(id);
  return { pid, node: id, callsInFlight, partitionsLed, atCall };
}

async function outboxesEmpty(nodes: readonly NodeProcess[]): Promise<readonly NodeStatus[]> {
  let last: readonly NodeStatus[] = [];
  await until("every outbox is empty", settleTimeoutMs, async () => {
    last = await Promise.all(nodes.map((node) => node.status()));
    return last.every((status) => status.outboxDepth === 0);
  });
  return last;
}

/** Owners that are left hold the same; a moment is theirs to catch up. Returns how many do not. */
async function copiesAtRest(nodes: readonly NodeProcess[]): Promise<number> {
  let unequal: readonly number[] = [];
  await until("all owners hold the same", settleTimeoutMs, async () => {
    unequal = await unequalPartitions(nodes);
    return unequal.length === 0;
  }).catch((error: unknown) => {
    console.log(String(error));
  });
  return unequal.length;
}

async function verifyInOtherProcess(script: string, words: readonly string[]): Promise<Comparison> {
  const args = ["--enable-source-maps", script, ...words];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  return JSON.parse(stdout) as Comparison;
}

/** Everything that was counted, by name, in the order of the table. */
function countsOf({ killed, result, last, comparison }: Story) {
  const sum = (of: (status: NodeStatus) => number): number =>
    last.reduce((total, status) => total + of(status), 0);
  return {
    killedPid: killed.pid,
    callsInFlight: killed.callsInFlight,
    partitionsLed: killed.partitionsLed,
    answered: result.answered,
    recorded: comparison.recorded ?? null,
    retried: sum((status) => status.counters.retried) + result.resent,
    dedupeHits: sum((status) => status.counters.dedupeHits),
    outboxRedelivered: sum((status) => status.counters.outboxRedelivered),
    takeovers: sum((status) => status.counters.takeovers),
    degraded: result.degraded,
    ...comparison.flights,
    compared: comparison.airports + comparison.routes,
    different: comparison.different.length,
    lost: comparison.lost,
    double: comparison.double,
  };
}

function printTable(story: Story): void {
  const { killed, result, comparison, unequalCopies } = story;
  const counts = countsOf(story);
  const percent = Math.round((killed.atCall / result.answered) * 100);
  const rows: readonly (readonly [string, string | number])[] = [
    ["SIGKILL of", `${killed.node} (pid ${killed.pid}) at ${percent} %`],
    ["calls in flight at the kill", counts.callsInFlight],
    ["partitions it led", counts.partitionsLed],
    ["calls answered", counts.answered],
    ["retried calls that arrived", counts.retried],
    ["answers from the dedupe table", counts.dedupeHits],
    ["outbox redeliveries", counts.outboxRedelivered],
    ["takeovers", counts.takeovers],
    ["degraded answers", counts.degraded],
    ["departures counted", comparison.flights.departures],
    ["arrivals counted", comparison.flights.arrivals],
    ["flights counted by routes", comparison.flights.routes],
    ["airports and routes compared", counts.compared],
    ["that differ in anything", counts.different],
    ["partitions with unequal copies", unequalCopies],
  ];
  console.log("");
  for (const [name, value] of rows) console.log(`  ${name.padEnd(32)} ${String(value)}`);
}

/** Until Ctrl-C. Returns the nodes that it ran with. */
async function keepRunning({ alive, killed }: Story, options: Options): Promise<NodeProcess[]> {
  const ending = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => ending.abort());
  const nodes = [...alive];
  if (nodes.length < nodeCount) {
    console.log("\nStarting the killed node again");
    const port = Number(killed.node.split(":").at(-1));
    const node = await startNode({ number: nodeCount, port, through: nodes[0] }, options);
    announce(node);
    nodes.push(node);
  }
  // Only the console and the `latticework` command need the development tools and a build.
  const hasConsole = (await prepare(repositoryRoot)) === undefined;
  if (ending.signal.aborted) return nodes;
  const addresses = nodes.map((node) => node.address);
  const [first = ""] = addresses;
  console.log(
    `\nThe cluster goes on: ${addresses.join("  ")}\n` +
      `  Console: ${consoleAddress(first)}${hasConsole ? "" : " (after npm run build)"}\n` +
      `  Next: npm run node -- --port 0 --cluster flights --functions examples/flights/functions.ts` +
      ` --join ${first}\n  Ctrl-C ends it.`,
  );
  if (hasConsole) openBrowser(consoleAddress(first));
  await keepAsking(addresses, ending.signal);
  return nodes;
}

/** Gives the console something to show. Only queries: the totals stay as they were counted. */
async function keepAsking(nodes: readonly string[], signal: AbortSignal): Promise<void> {
  const flights = await readFlights();
  await using client = await connect<Functions>({ nodes });
  for (let asked = 0; !signal.aborted; asked += 1) {
    const flight = flights[asked % flights.length]!;
    // They may fail: whoever looks is welcome to kill nodes.
    await Promise.allSettled([
      client.get("airport", flight.origin).with({ signal }).summary(),
      client.get("route", routeKey(flight)).with({ signal }).summary(),
      pause(askEveryMs),
    ]);
  }
}

process.exitCode = await main();
