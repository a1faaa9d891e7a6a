/**
 * Real nodes with disks, which lose their power all at once: what was synced stays, and of the rest any
 * part. They come back together or one by one, at their own addresses or at each other's, and one of them
 * may have lost its disk. That is always the same one, so that no owner set ever loses a majority.
 */
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { cutPower, type PowerCut } from "../../../../scripts/cluster/faults/cut-power.ts";
import { randomBelow, type Random } from "../../../../src/model/random.ts";
import { monotonicMs } from "../../../support/monotonic.ts";
import { RealCluster, type RealClusterOptions } from "../../../support/real-cluster.ts";

/** How the nodes come back after a power cut. */
export interface RestartRecovery {
  /** Each at the address of another. */
  readonly elsewhere?: boolean;
  /** In any order, with pauses. */
  readonly oneByOne?: boolean;
  /** What has become of the disk of the unlucky node. */
  readonly disk?: "lost" | "damaged";
}

export interface PoweredClusterOptions extends Omit<RealClusterOptions, "nodeArgs"> {
  readonly random: Random;
  /** See `RecordedFolder`. */
  readonly lateSyncMs?: number | undefined;
}

/** The index of the node whose disk does not last. */
const unlucky = 0;
/** Between two nodes that come back one by one. */
const pauseMsMax = 1_500;
const damagedBytes = 100;

export class PoweredCluster {
  readonly cluster: RealCluster;
  readonly #folder: string;
  readonly #random: Random;

  private constructor(cluster: RealCluster, folder: string, random: Random) {
    this.cluster = cluster;
    this.#folder = folder;
    this.#random = random;
  }

  static async start(options: PoweredClusterOptions): Promise<PoweredCluster> {
    const { random, lateSyncMs, ...others } = options;
    const folder = mkdtempSync(path.join(tmpdir(), "latticework-disks-"));
    const late = lateSyncMs === undefined ? [] : ["--late-sync", String(lateSyncMs)];
    const nodeArgs = (index: number): readonly string[] => {
      const { data, record } = disk(folder, index);
      return [
        ...["--data-dir", data, "--cuttable", record, ...late],
        // A disk knows its node's id, if it is there and whole.
        ...(existsSync(data) && index !== unlucky ? [] : ["--id", `node-${index}`]),
      ];
    };
    try {
      const cluster = await RealCluster.start({ ...others, nodeArgs });
      return new PoweredCluster(cluster, folder, random);
    } catch (error) {
      rmSync(folder, { recursive: true });
      throw error;
    }
  }

  get pids(): readonly number[] {
    return this.cluster.nodes.map(({ pid }) => pid);
  }

  /** Does to the disks of the killed nodes what a power cut would have done. */
  async cutPower(): Promise<PowerCut> {
    await Promise.all(this.cluster.nodes.map(({ ended }) => ended));
    const cuts = this.cluster.nodes.map((_, index) => {
      const { data, record } = disk(this.#folder, index);
      return cutPower(data, record, this.#random);
    });
    return {
      bytes: cuts.reduce((sum, { bytes }) => sum + bytes, 0),
      names: cuts.reduce((sum, { names }) => sum + names, 0),
    };
  }

  /** Resolves when all run, with when the last one was started. */
  async comeBack({ elsewhere, oneByOne, disk: fate }: RestartRecovery): Promise<number> {
    const unluckyDisk = disk(this.#folder, unlucky);
    if (fate === "lost") {
      for (const folder of Object.values(unluckyDisk)) rmSync(folder, { recursive: true });
    } else if (fate === "damaged") {
      damage(unluckyDisk.data);
    }
    if (elsewhere === true) this.cluster.exchangeAddresses();
    const order = [...this.cluster.nodes.keys()];
    if (oneByOne === true) shuffle(order, this.#random);
    const started: Promise<unknown>[] = [];
    let lastAt = 0;
    for (const index of order) {
      if (oneByOne === true && started.length > 0) await wait(this.#random() * pauseMsMax);
      lastAt = monotonicMs();
      started.push(this.cluster.restart(index));
    }
    await Promise.all(started);
    return lastAt;
  }

  /** Ends all processes at once; their disks are gone. */
  async close(): Promise<void> {
    await this.cluster.close();
    rmSync(this.#folder, { recursive: true });
  }
}

function disk(folder: string, index: number): { readonly data: string; readonly record: string } {
  const data = path.join(folder, `node-${index}`);
  return { data, record: `${data}.record` };
}

/** Overwrites some bytes in the midst of the longest file. */
function damage(folder: string): void {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.join(entry.parentPath, entry.name))
    .map((file) => ({ file, bytes: statSync(file).size }));
  const { file, bytes } = files.reduce((longest, one) =>
    one.bytes > longest.bytes ? one : longest,
  );
  const descriptor = openSync(file, "r+");
  writeSync(descriptor, Buffer.alloc(damagedBytes, "?"), 0, damagedBytes, Math.floor(bytes / 3));
  closeSync(descriptor);
}

function shuffle(order: number[], random: Random): void {
  for (let at = order.length - 1; at > 0; at--) {
    const other = randomBelow(random, at + 1);
    [order[at], order[other]] = [order[other]!, order[at]!];
  }
}
