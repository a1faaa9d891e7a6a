/**
 * What this process has learned about a cluster. It outlives the clients, which may each serve only
 * one request. It holds no credentials, results, promises or timers, and forgetting it only costs time.
 */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { encodeBase64 } from "../../codec/base64.ts";
import type { HandleCall } from "../../definition/calling/handle.ts";
import { callId } from "../../model/ids.ts";
import { RetryBudget } from "../../routing/retry-budget.ts";
import { RetryPolicy } from "../../routing/retry-policy.ts";
import { callerOfHash, type CallTerms, type HttpOutcome } from "../../wire/http-call.ts";
import { ClusterTime } from "../cluster-time.ts";

const clustersMax = 64;
const termsMax = 4_096;
/** A node that has failed is the last choice for this long. Then one call tries it again. */
const avoidMs = 15_000;
/** A node that has answered is taken to be up for this long. */
const upMs = 1_000;
/**
 * A lane that has rested for this long is dropped. Some platforms start many processes from one
 * snapshot, and those must not continue the same lane.
 */
const laneRestMsMax = 1_000;
/**
 * Until a stall has shown, the copies of all calls together are held to a rate that any link can
 * spare. Each counts with its headers, and a large one only as much as the probe that precedes it.
 */
const copying = { bytesPerMs: 1, burstMs: 4_000, headerBytes: 256, bytesMax: 2_048 } as const;

/**
 * A caller id under which one call runs at a time. Each call acknowledges the one before, so a key
 * remembers one result per lane instead of one per call.
 */
export interface Lane {
  readonly secret: string;
  readonly number: number;
}

const clusters = new Map<string, KnownCluster>();

export function knownCluster(nodes: readonly string[]): KnownCluster {
  const name = nodes.join(" ");
  const cluster = clusters.get(name) ?? new KnownCluster(nodes);
  if (clusters.size > clustersMax) clusters.clear();
  clusters.set(name, cluster);
  return cluster;
}

export class KnownCluster {
  readonly nodes: readonly string[];
  readonly time = new ClusterTime({ now: () => performance.now(), wallNow: () => Date.now() });
  readonly budget = new RetryBudget();
  readonly policy = new RetryPolicy(random, this.budget);
  readonly #terms = new Map<string, CallTerms>();
  readonly #failedAt = new Map<string, number>();
  readonly #answeredAt = new Map<string, number>();
  #stalledAt = -Infinity;
  #slowAt = -Infinity;
  /** When the copies so far will have been paid for, at the rate of `copying`. */
  #copiesPaidAt = -Infinity;
  #lanes: (Lane & { readonly freedAt: number })[] = [];
  /** Processes begin at different nodes. Next.js forbids random numbers while it prerenders. */
  #turn = Math.floor(performance.now());

  constructor(nodes: readonly string[]) {
    this.nodes = nodes;
  }

  /** Chooses the next node in turn. At least one must be missing from `tried`. */
  choose(tried: ReadonlySet<string>): string {
    const now = performance.now();
    const left = this.nodes.filter((node) => !tried.has(node));
    const good = left.filter((node) => now - (this.#failedAt.get(node) ?? -Infinity) > avoidMs);
    const choices = good.length > 0 ? good : left;
    const node = choices[this.#turn++ % choices.length]!;
    if (this.#failedAt.has(node)) this.#failedAt.set(node, now);
    return node;
  }

  failed(node: string): void {
    this.#failedAt.set(node, performance.now());
    this.#answeredAt.delete(node);
  }

  /** Notes that a node has responded to a call while an earlier request of that call was silent. */
  noteStall(): void {
    this.#stalledAt = performance.now();
  }

  /** Whether silence has lately meant a stalled node, rather than a slow answer. */
  get hasStalls(): boolean {
    return performance.now() - this.#stalledAt < avoidMs;
  }

  /** Whether a silent request of this size may be repeated now. If so, that is counted. */
  mayRepeat(bodyBytes: number): boolean {
    if (this.hasStalls) return true;
    const now = performance.now();
    if (this.#copiesPaidAt > now + copying.burstMs) return false;
    const bytes = Math.min(bodyBytes + copying.headerBytes, copying.bytesMax);
    this.#copiesPaidAt = Math.max(this.#copiesPaidAt, now) + bytes / copying.bytesPerMs;
    return true;
  }

  /** Notes that a silent request was answered before its copy, which was therefore needless. */
  noteSlowness(): void {
    this.#slowAt = performance.now();
  }

  /** Whether silence has lately meant only slow answers, as in an overload that copies would worsen. */
  get isSlow(): boolean {
    return !this.hasStalls && performance.now() - this.#slowAt < avoidMs;
  }

  answered(node: string, call: HandleCall, { terms, time }: HttpOutcome): void {
    this.#failedAt.delete(node);
    this.#answeredAt.set(node, performance.now());
    this.time.learn(time);
    if (this.#terms.size > termsMax) this.#terms.clear();
    this.#terms.set(`${call.functionName} ${call.operation}`, terms);
  }

  isUp(node: string): boolean {
    return performance.now() - (this.#answeredAt.get(node) ?? -Infinity) < upMs;
  }

  termsOf({ functionName, operation }: HandleCall): CallTerms | undefined {
    return this.#terms.get(`${functionName} ${operation}`);
  }

  /** A deadline that is too short for any answer would otherwise never be corrected. */
  forgetTerms({ functionName, operation }: HandleCall): void {
    this.#terms.delete(`${functionName} ${operation}`);
  }

  takeLane(): Lane {
    const lane = this.#lanes.pop();
    if (lane !== undefined && Math.abs(Date.now() - lane.freedAt) < laneRestMsMax)
      return { secret: lane.secret, number: lane.number + 1 };
    // The others have rested even longer.
    this.#lanes = [];
    return { secret: randomId(), number: 1 };
  }

  freeLane({ secret, number }: Lane): void {
    this.#lanes.push({ secret, number, freedAt: Date.now() });
  }
}

/** Returns the id under which nodes log a lane's current call. */
export function callIdOf({ secret, number }: Lane): string {
  return callId(callerOfHash(bytesToHex(sha256(utf8ToBytes(secret)))), number);
}

let requestCount = 0;

/** Returns a text that no other request has. Next.js forbids `Date` and random numbers while it prerenders. */
export function nonce(): string {
  const { timeOrigin } = performance;
  // In workerd, all processes have the same origin.
  if (!(timeOrigin > 0)) return randomId();
  const parts = [timeOrigin * 1_000, performance.now() * 1_000, requestCount++];
  return parts.map((part) => Math.floor(part).toString(36)).join("+");
}

function random(): number {
  return crypto.getRandomValues(new Uint32Array(1))[0]! / 2 ** 32;
}

export function randomId(): string {
  return encodeBase64(crypto.getRandomValues(new Uint8Array(18)));
}
