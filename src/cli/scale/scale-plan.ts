/** Validates the flags of `start --scale`, and derives each node's flags from them. */
import { existsSync, readdirSync } from "node:fs";
import { hostname } from "node:os";
import path from "node:path";
import { isoTime } from "../../platform/iso-time.ts";
import { durationOf } from "../duration.ts";
import { firstRoutesPort } from "../routes-ports.ts";
import { isAnywhere } from "../start/announce.ts";
import { activatedSocket, type NodeFlags } from "../start/node-flags.ts";
import { secretFromEnvironment } from "../start/secret-from-environment.ts";
import { timeOfFlag } from "../time-flag.ts";
import { UsageError } from "../usage-error.ts";
import type { ScaleRules } from "./scaler.ts";

export interface ScaleFlags extends NodeFlags {
  readonly scale: string;
  readonly scaleDownAfter: string;
}

const portMax = 65_535;

/**
 * The settings of each node of `start --scale`. Nodes are numbered from 1. Node 1 is the node that
 * the same command would start without `--scale`.
 */
export class ScalePlan {
  readonly rules: ScaleRules;
  /** The maximum given in `--scale`, before it is capped at the number of processors. */
  readonly wantedMax: number;
  readonly #flags: NodeFlags;
  readonly #routesPort: number | undefined;

  /** @throws UsageError if the flags are invalid, or conflict with `--scale` */
  constructor({ scale, scaleDownAfter, ...flags }: ScaleFlags, processorCount: number) {
    const [min, max] = rangeOf(scale);
    checkFlags(flags, min, max);
    this.#routesPort = firstRoutesPort(flags.routesPort, Number(flags.port), max);
    // Nodes start at different moments, and must agree on what "10m ago" means.
    this.#flags = { ...flags, ...(flags.at && { at: isoTime(timeOfFlag("--at", flags.at)) }) };
    this.wantedMax = max;
    this.rules = {
      min,
      max: Math.max(min, Math.min(max, processorCount)),
      downAfterMs: durationOf("--scale-down-after", scaleDownAfter, 1),
      replicas: Number(flags.replicas),
      minNodes: Number(flags.minNodes),
    };
  }

  /**
   * Returns the numbers of the nodes to start first: 1 up to the configured minimum, plus every
   * node that has a data folder from an earlier run. The cluster may otherwise wait for those nodes
   * to return.
   */
  firstNodes(): readonly number[] {
    const { dataDir = "" } = this.#flags;
    const names = existsSync(dataDir) ? readdirSync(dataDir) : [];
    const stored = names.flatMap((name) => /^node-([1-9]\d*)$/.exec(name)?.[1] ?? []).map(Number);
    const least = Array.from({ length: this.rules.min }, (_, at) => at + 1);
    return [...new Set([...least, ...stored])];
  }

  dataDirOf(number: number): string | undefined {
    const { dataDir } = this.#flags;
    return number === 1 || dataDir === undefined ? dataDir : path.join(dataDir, `node-${number}`);
  }

  flagsOf(number: number, siblings: readonly number[]): NodeFlags {
    const { id, zone = hostname() } = this.#flags;
    return {
      ...this.#flags,
      zone,
      port: String(this.#portOf(number)),
      ...(this.#routesPort && { routesPort: String(this.#routesPort + number - 1) }),
      id: number === 1 || id === undefined ? id : `${id}-${number}`,
      dataDir: this.dataDirOf(number),
      join: this.#joinOf(number, siblings),
      minNodes: String(Math.max(this.rules.min, this.rules.minNodes)),
    };
  }

  /**
   * Only node 1 may create a cluster, so only its list leads to itself. With `--join`, it goes by that
   * list alone, because the nodes of one machine must not outvote the other machines.
   */
  #joinOf(number: number, siblings: readonly number[]): readonly string[] {
    const { join = [] } = this.#flags;
    const others = siblings.map((sibling) => this.#addressOf(sibling));
    if (number !== 1) return [...others, ...join];
    return join.length > 0 ? join : [this.#addressOf(1), ...others];
  }

  #portOf(number: number): number {
    return Number(this.#flags.port) + number - 1;
  }

  #addressOf(number: number): string {
    const { host: given = "" } = this.#flags;
    const host = isAnywhere(given) ? "127.0.0.1" : given.replace(/^([^[].*:.*|:.*)$/, "[$1]");
    const isLoopback = ["127.0.0.1", "localhost", "[::1]"].includes(host);
    const scheme = isLoopback || secretFromEnvironment() === undefined ? "ws" : "wss";
    return `${scheme}://${host}:${this.#portOf(number)}`;
  }
}

/** Parses a range such as `1..8`, or a single number. @throws UsageError for anything else */
export function rangeOf(text: string): readonly [min: number, max: number] {
  const [, first, last = first] = /^(\d{1,4})(?:\.\.(\d{1,4}))?$/.exec(text.trim()) ?? [];
  const [min, max] = [Number(first), Number(last)];
  if (min === 0) throw new UsageError("--scale begins at 1; to scale to zero, use --idle-exit");
  if (min <= max) return [min, max];
  throw new UsageError(`--scale takes a range such as 1..8, or one number; got '${text}'`);
}

function checkFlags(flags: NodeFlags, min: number, max: number): void {
  const { port, idleExit, advertise = "", minNodes, join = [] } = flags;
  const problems: readonly (readonly [boolean, string])[] = [
    [
      !(Number(port) >= 1 && Number(port) + max - 1 <= portMax),
      `gives its nodes the ports from --port on, so that must be 1 to ${portMax - max + 1}`,
    ],
    [/:\d+\/?$/.test(advertise), "gives each node a port of its own: advertise only the host"],
    [idleExit !== undefined, "keeps at least one node running: leave out --idle-exit"],
    [activatedSocket() !== undefined, "binds its ports itself: start it without a socket unit"],
    [
      Number(minNodes) > min && join.length === 0,
      `begins with ${min}, so --min-nodes would never be reached: raise the range`,
    ],
  ];
  const problem = problems.find(([is]) => is)?.[1];
  if (problem !== undefined) throw new UsageError(`--scale ${problem}`);
}
