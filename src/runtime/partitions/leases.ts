/**
 * Asks other nodes for leases, and grants theirs (rule 36 of `replication/README.md`). One request
 * and its answer cover all partitions that two nodes share. Leases are renewed only while reads need
 * them, so an idle node sends nothing.
 */
import { nodeOf, type NodeId, type PartitionId, type ProcessId } from "../../model/ids.ts";
import type { Clock, Timers } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import { leaseMs } from "../../replication/timing.ts";
import type { Entity } from "../../state/entity.ts";
import type { LeaseMessage, LeaseRequestMessage } from "../../wire/messages.ts";

/** A lease is renewed when this much of it is left, and a node is asked at most once in this time. */
const renewMs = leaseMs / 2;
/** While its renewal is under way, a lease is looked at again after this long, and not for every read. */
const lookMs = 10;
/** How long `uncovered` waits for the answer to a request. */
const patienceMs = 100;

export interface LeasesOptions {
  readonly self: ProcessId;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly replicas: readonly (Replica<Entity> | undefined)[];
  send(to: ProcessId, message: LeaseRequestMessage | LeaseMessage): void;
}

export class Leases {
  readonly #options: LeasesOptions;
  /** For each partition, a time before which its lease is known to hold and needs no attention. */
  readonly #renewAt: Float64Array;
  /** The last request to each node. */
  readonly #requests = new Map<NodeId, { readonly askedAt: number; isAnswered: boolean }>();
  /** Each of these is called once, when the next lease arrives. */
  readonly #waiting = new Set<() => void>();

  constructor(options: LeasesOptions) {
    this.#options = options;
    this.#renewAt = new Float64Array(options.replicas.length).fill(-Infinity);
  }

  /**
   * Whether this process leads the partition, and no other can have been elected by the time `at`.
   * If the lease is missing or runs low, this asks for a new one.
   */
  covers(partition: PartitionId, at: number): boolean {
    return at < this.#renewAt[partition]! || this.#coversAnew(partition, at);
  }

  /** Resolves with the partitions that are not covered, even after the owners that answer soon. */
  async uncovered(partitions: readonly PartitionId[], at: number): Promise<readonly PartitionId[]> {
    const { clock } = this.#options;
    const until = clock.now() + patienceMs;
    for (let left = partitions; ;) {
      left = left.filter((partition) => !this.covers(partition, at));
      const now = clock.now();
      if (left.length === 0 || now >= until || !this.#expectsAnswer(now)) return left;
      await this.#nextLease(until - now);
    }
  }

  /** Makes `covers` ask the replica again, because its role, its owners or their links have changed. */
  changed(partition?: PartitionId): void {
    if (partition === undefined) this.#renewAt.fill(-Infinity);
    else this.#renewAt[partition] = -Infinity;
  }

  /** Forgets the request to a node whose link has broken or is new, so that it can be asked at once. */
  linkChanged(node: NodeId): void {
    this.#requests.delete(node);
  }

  grant(primary: ProcessId, { askedAt }: LeaseRequestMessage): void {
    const { replicas, clock } = this.#options;
    const now = clock.now();
    const grants: LeaseMessage["grants"][number][] = [];
    for (let partition = 0; partition < replicas.length; partition++) {
      const term = replicas[partition]?.pledge(primary, now);
      if (term !== undefined) grants.push({ partition, term });
    }
    this.#options.send(primary, { type: "lease", askedAt, grants });
  }

  take(from: ProcessId, { askedAt, grants }: LeaseMessage): void {
    const { replicas } = this.#options;
    for (const { partition, term } of grants) replicas[partition]?.takeGrant(from, term, askedAt);
    const request = this.#requests.get(nodeOf(from));
    if (request?.askedAt === askedAt) request.isAnswered = true;
    for (const wake of this.#waiting) wake();
  }

  #coversAnew(partition: PartitionId, at: number): boolean {
    const { replicas, self, clock } = this.#options;
    const replica = replicas[partition];
    if (replica?.role !== "primary") return false;
    const { leasedUntil } = replica;
    const lookAt = Math.min(leasedUntil, at + lookMs);
    this.#renewAt[partition] = Math.max(leasedUntil - renewMs, lookAt);
    if (at >= leasedUntil - renewMs) {
      const now = Math.floor(clock.now());
      for (const owner of replica.owners!.processes) if (owner !== self) this.#ask(owner, now);
    }
    return at < leasedUntil;
  }

  #ask(owner: ProcessId, askedAt: number): void {
    const node = nodeOf(owner);
    if (askedAt - (this.#requests.get(node)?.askedAt ?? -Infinity) < renewMs) return;
    this.#requests.set(node, { askedAt, isAnswered: false });
    this.#options.send(owner, { type: "lease-request", askedAt });
  }

  #expectsAnswer(now: number): boolean {
    for (const { askedAt, isAnswered } of this.#requests.values())
      if (!isAnswered && now - askedAt < patienceMs) return true;
    return false;
  }

  #nextLease(maxMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.#waiting.delete(wake);
        resolve();
      };
      const timer = this.#options.timers.after(maxMs, wake);
      this.#waiting.add(wake);
    });
  }
}
