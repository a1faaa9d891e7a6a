/**
 * `export-import`: all keys leave one cluster and come into a fresh one, while both are called. Real node
 * processes, and the command line as an operator types it.
 *
 *   fill ─▶ export, while some keys are called ─▶ import ─▶ SIGKILL ─▶ import ─▶ import once more ─▶ judge
 *                                                    └─ keys that have arrived are called ─┘
 *
 * What a key holds follows from its number, so no cluster is asked what the other one should hold. A key
 * that was called meanwhile has to be as it was at some moment of the export, and every call in the new cluster
 * has to stay: an import that is repeated changes nothing twice.
 *
 * Control: an import writes over what was changed since.
 */
import { createReadStream } from "node:fs";
import { mkdtemp, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as wait } from "node:timers/promises";
import { LatticeError } from "latticework";
import { connect, type Client } from "latticework/client";
import type { LoadReport } from "../../../scripts/cluster/reports/load-report.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { CliProcess } from "../../cli/cli-process.ts";
import { Plant } from "../../support/plant.ts";
import { RealCluster, smokeCluster } from "../../support/real-cluster.ts";
import {
  expires,
  hasTimer,
  soldAtFirst,
  type Functions,
  type Stock,
} from "./export-import/functions.ts";
import { atMost, exactly, none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { targets } from "../targets.ts";

const functionsFile = "test/proof/interfaces/export-import/functions.ts";
const nodes = 3;
/** Every so many keys are called while they move. */
const calledEvery = 50;
const callsAtOnce = 256;
const mebibyte = 1024 * 1024;
/** A handler notes the time, and the node reads it again. */
const sameTurnMs = 1_000;

interface Scale {
  readonly keys: number;
  readonly partitions?: number;
  readonly flags?: readonly string[];
  /** Until idle keys are kept as bytes: whoever reads them must not wake them. */
  readonly restMs: number;
}

const full: Scale = { keys: targets.exportImport.keys, restMs: 120_000 };
const smoke: Scale = { ...smokeCluster, keys: 3_000, restMs: 0 };

type StockClient = Client<Functions>;

function keyOf(number: number): string {
  return `stock-${number}`;
}

/** Does something with every number below `count`, many at the same time. */
async function forEach(count: number, run: (number: number) => Promise<void>): Promise<void> {
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < count) await run(next++);
  };
  await Promise.all(Array.from({ length: callsAtOnce }, loop));
}

/** Once, however busy the machine is. */
async function begin(client: StockClient, number: number): Promise<void> {
  const handle = client.get("stock", keyOf(number)).with({ idempotencyKey: "begin" });
  for (;;) {
    try {
      await handle.begin(number);
      return;
    } catch (error) {
      if (!(error instanceof LatticeError) || !(error.retryable || error.indeterminate))
        throw error;
    }
  }
}

/** Calls some keys for as long as something else goes on, and counts the calls of each. */
class Callers {
  readonly #client: StockClient;
  readonly #keys: number;
  readonly begun = new Map<number, number>();
  /** Those that were answered. */
  readonly answered = new Map<number, number>();
  #isOver = false;
  readonly #loop: Promise<void>;

  constructor(client: StockClient, keys: number) {
    this.#client = client;
    this.#keys = keys;
    this.#loop = this.#call();
  }

  async stop(): Promise<number> {
    this.#isOver = true;
    await this.#loop;
    return [...this.answered.values()].reduce((sum, count) => sum + count, 0);
  }

  async #call(): Promise<void> {
    for (let turn = 0; !this.#isOver; turn += 1) {
      const number = (turn * calledEvery) % this.#keys;
      const handle = this.#client.get("stock", keyOf(number));
      // A call to a key that has not arrived would begin another one in its place.
      if ((await handle.read()).sold === 0) continue;
      count(this.begun, number);
      const isAnswered = await handle.sell().then(
        () => true,
        () => false,
      );
      if (isAnswered) count(this.answered, number);
    }
  }
}

function count(counts: Map<number, number>, number: number): void {
  counts.set(number, (counts.get(number) ?? 0) + 1);
}

/** Prints the most memory that a process had, when it ends. */
const tellsMemory = "process.on('exit',()=>console.error('peak '+process.resourceUsage().maxRSS))";

function command(words: readonly string[], cluster: RealCluster): CliProcess {
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(tellsMemory)}`;
  const env = { LATTICEWORK_NODE: cluster.addresses.join(), NODE_OPTIONS };
  return new CliProcess(["state", ...words, "--json"], { env });
}

interface Command {
  readonly result: Readonly<Record<string, number>>;
  readonly peakMiB: number;
}

async function ended(process: CliProcess): Promise<Command> {
  const { how, stdout, stderr } = await process.ended;
  if (how !== 0) throw new Error(`the command ended with ${String(how)}: ${stderr}`);
  const peakKiB = Number(/^peak (\d+)$/m.exec(stderr)?.[1]);
  return { result: JSON.parse(stdout) as Command["result"], peakMiB: peakKiB / 1_024 };
}

async function start({ partitions, flags }: Scale, root?: string): Promise<RealCluster> {
  const cluster = await RealCluster.start({ nodes, functionsFile, partitions, flags, root });
  await cluster.balanced();
  return cluster;
}

interface Export {
  readonly command: Command;
  /** Calls of each key that may be in it. */
  readonly calls: ReadonlyMap<number, number>;
  readonly callCount: number;
  /** By how much the memory in use of a node grew, at most. */
  readonly grownMiB: number;
  readonly loopDelayMaxMs: number;
}

/** Fills a cluster, and exports it while it is called. */
async function exported(file: string, scale: Scale, say: ProofOptions["say"]): Promise<Export> {
  const cluster = await start(scale);
  const client = await connect<Functions>({ nodes: cluster.addresses });
  try {
    await forEach(scale.keys, (number) => begin(client, number));
    say(`${scale.keys} keys are there`);
    await wait(scale.restMs);
    const before = await loadsOf(cluster);
    const callers = new Callers(client, scale.keys);
    const done = await ended(command(["export", file], cluster));
    const callCount = await callers.stop();
    const after = await loadsOf(cluster);
    const grown = after.map(({ liveBytes }, index) => liveBytes - before[index]!.liveBytes);
    return {
      command: done,
      calls: callers.begun,
      callCount,
      grownMiB: Math.max(0, ...grown) / mebibyte,
      loopDelayMaxMs: Math.max(...after.map(({ loopDelayMaxMs }) => loopDelayMaxMs)),
    };
  } finally {
    await client.close();
    await cluster.close();
  }
}

function loadsOf(cluster: RealCluster): Promise<LoadReport[]> {
  return Promise.all(cluster.nodes.map((node) => node.load()));
}

/** Kills an import when a third of the keys have arrived. @returns whether it was still at work */
async function interrupted(file: string, cluster: RealCluster, keys: number): Promise<boolean> {
  const killed = command(["import", file], cluster);
  await until("a third of the keys have arrived", patienceMs, async () => {
    const held = (await cluster.statuses()).reduce((sum, { entities }) => sum + entities, 0);
    return held >= keys;
  });
  killed.signal("SIGKILL");
  return (await killed.ended).how === "SIGKILL";
}

class Judgement {
  missing = 0;
  changed = 0;
  half = 0;
  wrongTimers = 0;
  /** Keys that were called in either cluster. */
  called = 0;

  /** @param calls how many calls of the key must have taken effect, and how many may have */
  judge(number: number, { sold, seen, tags, due, timers }: Stock, calls: Calls): void {
    const calledCount = sold - soldAtFirst(number);
    const isPossible = calledCount >= calls.least && calledCount <= calls.most;
    if (calls.most > 0) this.called += 1;
    if (sold === 0) this.missing += 1;
    else if (!isPossible || tags.join() !== `shelf-${number % 7}`) this.changed += 1;
    if (sold !== seen) this.half += 1;
    const isDue = hasTimer(number) ? due > 0 && timers.join() === String(due) : timers.length === 0;
    if (!isDue) this.wrongTimers += 1;
  }
}

interface Calls {
  readonly least: number;
  readonly most: number;
}

/** Only an export shows when a key expires. @returns how many do not when they should */
async function wrongExpiries(file: string): Promise<number> {
  let wrong = 0;
  for await (const line of createInterface({ input: createReadStream(file) })) {
    const { key, state, expiresAt } = JSON.parse(line) as Exported;
    const number = Number(key.slice(keyOf(0).length - 1));
    const offMs = Math.abs(Date.parse(expiresAt ?? "") - (state.due ?? 0));
    if (expires(number) ? !(offMs < sameTurnMs) : expiresAt !== undefined) wrong += 1;
  }
  return wrong;
}

interface Exported {
  readonly key: string;
  readonly state: { readonly due?: number };
  readonly expiresAt?: string;
}

async function run({ control, smoke: isSmoke, say }: ProofOptions): Promise<Verdict> {
  const scale = isSmoke ? smoke : full;
  const { commandMiBMax, nodeGrownMiBMax } = targets.exportImport;
  const folder = await mkdtemp(path.join(tmpdir(), "export-import-"));
  const file = path.join(folder, "all.ndjson");
  const plant = control ? forgetfulPlant() : undefined;
  let target: RealCluster | undefined;
  let client: StockClient | undefined;
  try {
    const out = await exported(file, scale, say);
    say(`exported while ${out.callCount} calls were answered`);
    target = await start(scale, plant?.root);
    client = await connect<Functions>({ nodes: target.addresses });
    const callers = new Callers(client, scale.keys);
    const wasKilled = await interrupted(file, target, scale.keys);
    const rest = await ended(command(["import", file], target));
    say(`imported: ${JSON.stringify(rest.result)}`);
    const again = await ended(command(["import", file], target));
    say(`once more: ${JSON.stringify(again.result)}`);
    const callCount = await callers.stop();
    const judgement = new Judgement();
    const reader = client;
    await forEach(scale.keys, async (number) => {
      const state = await reader.get("stock", keyOf(number)).read();
      // Those in the old cluster may have come behind the export.
      const least = callers.answered.get(number) ?? 0;
      const most = (callers.begun.get(number) ?? 0) + (out.calls.get(number) ?? 0);
      judgement.judge(number, state, { least, most });
    });
    const back = path.join(folder, "back.ndjson");
    await ended(command(["export", back], target));
    const { size } = await stat(file);
    return {
      counts: {
        keys: scale.keys,
        "MiB of the file": Math.round(size / mebibyte),
        "calls during the export": out.callCount,
        "calls during the imports": callCount,
        "keys that were called": judgement.called,
        "latest callback of a node during the export, ms": Math.round(out.loopDelayMaxMs),
      },
      figures: [
        exactly("keys that were exported", out.command.result["keys"] ?? 0, scale.keys),
        none("missing keys", judgement.missing),
        none("keys with another state than they had", judgement.changed),
        none("keys with half a change", judgement.half),
        none("keys whose timer is not as it was", judgement.wrongTimers),
        none("keys that do not expire when they would have", await wrongExpiries(back)),
        none("keys that a repeated import wrote", again.result["written"] ?? -1),
        atMost(
          "memory of the commands, at most",
          Math.max(out.command.peakMiB, rest.peakMiB),
          commandMiBMax,
          "MiB",
        ),
        atMost("memory in use of a node, grown by", out.grownMiB, nodeGrownMiBMax, "MiB"),
      ],
      provedNothing: provedNothing(isSmoke || wasKilled, judgement.called),
      records: [],
    };
  } finally {
    await client?.close();
    await target?.close();
    plant?.remove();
    await rm(folder, { recursive: true });
  }
}

function provedNothing(wasKilled: boolean, called: number): string | undefined {
  if (!wasKilled) return "the import had ended before it was killed";
  return called === 0 ? "no key was called meanwhile" : undefined;
}

function forgetfulPlant(): Plant {
  const plant = Plant.create();
  const rule = 'if (hybridTimeToMs(mark?.changedAt ?? entity.hybridTime) > until) return "later";';
  plant.change("src/state/whole-state.ts", rule, "void until;");
  return plant;
}

export const proof: Proof = { control: "an import writes over what was changed since", run };
