/** All that one attempt holds on one node. Until it is prepared, the node may drop it at any time. */
import { majority, stricterAcks, type Acks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import type { EntityName } from "../../model/ids.ts";
import { newestPositions, type SeenPosition } from "../../model/log-position.ts";
import { probeTimeoutMs } from "../../runtime/calls/remote-probes.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Finding, Probe } from "../../runtime/turns/ports.ts";
import type { LockOwner } from "../../runtime/turns/transaction-part.ts";
import type { StateCommit } from "../../state/commit.ts";
import { locksLost } from "./failures.ts";
import type { Intents } from "./intents.ts";
import { betweenTurns, confirmedStep, openLed, safeAcks } from "./led-keys.ts";
import { LockedKey } from "./locked-key.ts";
import {
  conflictRequest,
  followRequest,
  type BranchName,
  type Conflict,
  type Preparation,
  type Prepared,
  type Ticket,
} from "./messages.ts";

export interface BranchHost {
  readonly runtime: Runtime;
  readonly intents: Intents;
  forget(branch: Branch): void;
}

/** A branch is dropped if its coordinator does not answer within this time. That is always safe. */
const coordinatorTimeoutMs = 5_000;

export class Branch implements LockOwner {
  readonly rank: Ticket;
  readonly name: BranchName;
  /** The locked keys, except those that have an intent. */
  readonly keys = new Map<EntityName, LockedKey>();
  /** The locked keys that only pages have read. They have a limit of their own. */
  readonly pageKeys = new Set<LockedKey>();
  /** The calls that have not been answered. */
  readonly calls = new Set<{ abort(): void }>();
  /** The size of the commits, including those that were undone. */
  bytes = 0;
  /** The strictest `acks` of the functions that have committed. */
  acks: Acks = 1;
  /** How many sweeps have found the branch. */
  sweepCount = 0;
  isDropped = false;
  readonly #host: BranchHost;
  readonly #reported: Conflict[] = [];

  constructor(host: BranchHost, ticket: Ticket, id: string) {
    this.#host = host;
    this.rank = ticket;
    this.name = [host.runtime.self, id];
  }

  /** Whether the branch holds no lock, and only has calls that wait. Those end by their deadlines. */
  get isOnlyWaiting(): boolean {
    for (const { mode } of this.keys.values()) if (mode !== "none") return false;
    return this.calls.size > 0;
  }

  /** @throws LatticeError that is worth a retry, if this node does not lead the key */
  keyAt(address: EntityAddress): LockedKey {
    const known = this.keys.get(address.name);
    if (known !== undefined) return known;
    const { runtime, intents } = this.#host;
    const open = openLed(runtime, address);
    intents.find(address, open);
    const key = new LockedKey(runtime, address, open.leadership, this);
    this.keys.set(address.name, key);
    return key;
  }

  count({ delta }: StateCommit, acks: Acks): void {
    this.bytes += delta.length;
    this.acks = stricterAcks(this.acks, acks);
  }

  /** Tells the coordinator of a conflict, and drops the branch unless its attempt goes on. */
  giveWay(conflict: Conflict): void {
    if (this.#reported.includes(conflict)) return;
    if (conflict !== "poll") this.#reported.push(conflict);
    void this.#report(conflict);
  }

  async #report(conflict: Conflict): Promise<void> {
    const { runtime } = this.#host;
    const { coordinator, id } = this.rank;
    const isRunning = await runtime.requests
      .ask(coordinator, conflictRequest, [id, conflict], { timeoutMs: coordinatorTimeoutMs })
      .catch(() => false);
    if (!isRunning) betweenTurns(runtime, () => this.drop());
  }

  /** Passes a probe for deadlocks on to the attempt's root, which knows all its open calls. */
  async follow(probe: Probe): Promise<Finding> {
    const { requests } = this.#host.runtime;
    const { coordinator, id } = this.rank;
    const finding = await requests
      .ask(coordinator, followRequest, [id, probe], { timeoutMs: probeTimeoutMs })
      .catch((): Finding => "unknown");
    return this.isDropped ? null : finding;
  }

  async undo(path: string): Promise<boolean> {
    const isUndone = [...this.keys.values()].every((key) => key.undo(path));
    if (!isUndone) await this.#report("entangled");
    return isUndone;
  }

  async prepare({ stores, validates, inSession }: Preparation): Promise<Prepared> {
    const keys = [...this.keys.values()];
    const written = stores ? keys.filter((key) => key.isWritten) : [];
    if (written.length > 0) await Promise.all(written.map((key) => this.#store(key)));
    const isStored = written.every(({ owner }) => owner === undefined);
    assert(isStored, "T4: read locks end only after the intents are safe");
    const seen = inSession ? positionsOf(this.#host.runtime, keys) : [];
    if (validates !== "no" && keys.length > written.length)
      await this.#validate(validates === "on disk");
    const names = written.map(({ address }) => address.name);
    const pageKeyCount = this.pageKeys.size;
    return { written: names, keyCount: keys.length, pageKeyCount, bytes: this.bytes, seen };
  }

  #store(key: LockedKey): Promise<void> {
    const { runtime, intents } = this.#host;
    return confirmedStep(runtime, key.address, (open, waiter) => {
      if (this.isDropped) throw locksLost();
      key.check(open);
      this.keys.delete(key.address.name);
      if (this.keys.size === 0) this.drop();
      intents.store(key, this.rank, open, waiter);
    });
  }

  /** Has a majority confirm the term of each lock, and with it the state that was read under it. */
  async #validate(isOnDisk: boolean): Promise<void> {
    const { runtime } = this.#host;
    const { store, settings } = runtime;
    if (this.isDropped) throw locksLost();
    const byTerm = new Map([...this.keys.values()].map((key) => [key.leadership, key.address]));
    const confirmations = [...byTerm].map(([leadership, address]) =>
      confirmedStep(runtime, address, (open, waiter) => {
        if (open.leadership !== leadership) throw locksLost();
        const acks = isOnDisk ? safeAcks(runtime, address) : majority(settings.replicas);
        store.confirmTerm(address, acks, waiter);
      }),
    );
    betweenTurns(runtime, () => this.drop());
    await Promise.all(confirmations);
  }

  /** Releases the locks, and fails the calls that are left. Intents stay. */
  drop(): void {
    if (this.isDropped) return;
    this.isDropped = true;
    this.#host.forget(this);
    for (const call of this.calls) call.abort();
    for (const key of this.keys.values()) key.release();
  }
}

/** The log positions that a session has seen once it has used these keys. */
export function positionsOf(
  { store }: Runtime,
  keys: readonly LockedKey[],
): readonly SeenPosition[] {
  return newestPositions(
    keys.flatMap(({ address }) => {
      const mark = store.logPositionOf(address);
      return mark === undefined ? [] : { partition: address.partition, mark };
    }),
  );
}
