/** All that one attempt holds on one node. Until it is prepared, the node may drop it at any time. */
import { disksFailText } from "../../runtime/turns/turn-failures.ts";
import { LatticeError } from "../../model/error.ts";
import { stricterAcks, waitsForDisks, type OwnAcks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import type { EntityName } from "../../model/ids.ts";
import { newestPositions, type SeenPosition } from "../../model/log-position.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { StateCommit } from "../../state/commit.ts";
import { isBelowAny } from "./call-paths.ts";
import { locksLost } from "./failures.ts";
import type { Intents } from "./intents.ts";
import { betweenTurns, confirmedStep, openLed } from "./led-keys.ts";
import { LockedKey, type LockHost, type LockOwner } from "./locked-key.ts";
import {
  reportRequest,
  type BranchName,
  type Report,
  type Preparation,
  type Prepared,
  type Ticket,
} from "./messages.ts";

export interface BranchHost extends LockHost {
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
  readonly calls = new Set<{ readonly path: string; abort(): void }>();
  /** The size of the commits, including those that were undone. */
  bytes = 0;
  /** The strictest `acks` of the functions that have committed. */
  acks: OwnAcks = 1;
  /** How many sweeps have found the branch. */
  sweepCount = 0;
  isDropped = false;
  hasSlept = false;
  readonly #host: BranchHost;
  #isWounded = false;
  /** What waits for a lock or for an `onExpire`. */
  #waiting: Set<object> | undefined = undefined;
  /** The paths of the calls that their callers have given up. */
  #abandoned: Set<string> | undefined = undefined;
  /** Is `true` as long as all those calls could be undone. */
  #isUndone: boolean | Promise<boolean> = true;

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
    const key = new LockedKey(this.#host, address, open.leadership, this);
    this.keys.set(address.name, key);
    return key;
  }

  count({ delta }: StateCommit, acks: OwnAcks): void {
    this.bytes += delta.length;
    this.acks = stricterAcks(this.acks, acks);
  }

  wound(): void {
    if (this.#isWounded) return;
    this.#isWounded = true;
    void this.report("wounded");
  }

  setWaiting(what: object, isWaiting: boolean): void {
    if (isWaiting) {
      const isFirst = (this.#waiting ??= new Set()).size === 0;
      this.#waiting.add(what);
      if (isFirst) void this.report("waits");
    } else if (this.#waiting?.delete(what) === true && this.#waiting.size === 0)
      void this.report("goes on");
  }

  /** Tells the coordinator something, and drops the branch unless its attempt goes on. */
  async report(report: Report): Promise<void> {
    const { runtime } = this.#host;
    const { coordinator, id } = this.rank;
    const isRunning = await runtime.requests
      .ask(coordinator, reportRequest, [id, report], { timeoutMs: coordinatorTimeoutMs })
      .catch(() => false);
    if (!isRunning) betweenTurns(runtime, () => this.drop());
  }

  /** Undoes the calls below some paths. If a parallel call has seen their changes, the attempt runs again. */
  undo(paths: readonly string[]): boolean | Promise<boolean> {
    const below = new Set(paths);
    if ([...this.keys.values()].every((key) => key.undo(below))) return true;
    return this.report("entangled").then(() => false);
  }

  isAbandoned(path: string): boolean {
    return this.#abandoned !== undefined && isBelowAny(path, this.#abandoned);
  }

  /** Ends and undoes the calls below some paths, and refuses those that arrive later (rule T10). */
  abandon(paths: readonly string[]): boolean | Promise<boolean> {
    const abandoned = (this.#abandoned ??= new Set());
    const added = paths.filter((path) => !abandoned.has(path));
    if (added.length === 0) return this.#isUndone;
    for (const path of added) abandoned.add(path);
    // The calls that wait behind these must not begin before the undo.
    const resume = this.#host.runtime.turns.pause();
    try {
      for (const call of this.calls) if (this.isAbandoned(call.path)) call.abort();
      if (this.#isUndone === true) this.#isUndone = this.undo(added);
      if (this.#isUndone === true) this.#release(added);
      return this.#isUndone;
    } finally {
      resume();
    }
  }

  /** Releases what some calls have only read, because their caller sleeps (rule T11). */
  sleep(paths: readonly string[]): boolean {
    this.hasSlept = true;
    this.#release(paths);
    return true;
  }

  /** Releases the unchanged keys that only the calls below some paths have used. */
  #release(paths: readonly string[]): void {
    const below = new Set(paths);
    for (const key of [...this.keys.values()]) if (key.forget(below)) this.letGo(key);
    if (this.#isWounded && this.keys.size === 0) {
      this.#isWounded = false;
      void this.report("spared");
    }
  }

  letGo(key: LockedKey): void {
    assert(!key.isWritten, "T11: a key with a change stays locked");
    this.keys.delete(key.address.name);
    this.pageKeys.delete(key);
    key.release();
  }

  async prepare({ stores, validates, inSession }: Preparation): Promise<Prepared> {
    if (this.#isUndone !== true) throw locksLost();
    const keys = [...this.keys.values()];
    const written = stores ? keys.filter((key) => key.isWritten) : [];
    if (written.length > 0) await Promise.all(written.map((key) => this.#store(key)));
    const isStored = written.every(({ owner }) => owner === undefined);
    assert(isStored, "T4: read locks end only after the intents are safe");
    const seen = inSession ? positionsOf(this.#host.runtime, keys) : [];
    // An intent on disk must not outlast what its transaction has read.
    const isOnDisk = validates === "on disk" || written.length > 0 || waitsForDisks(this.acks);
    if (validates !== "no" && keys.length > written.length) await this.#validate(isOnDisk);
    else if (keys.length === 0) betweenTurns(this.#host.runtime, () => this.drop());
    const names = written.map(({ address }) => address.name);
    const pageKeyCount = this.pageKeys.size;
    return { written: names, keyCount: keys.length, pageKeyCount, bytes: this.bytes, seen };
  }

  #store(key: LockedKey): Promise<void> {
    const { runtime, intents } = this.#host;
    return confirmedStep(runtime, key.address, (open, waiter) => {
      if (this.isDropped) throw locksLost();
      key.check(open);
      // An intent that cannot be kept would only block its key.
      if (open.disksFail === true)
        throw new LatticeError("unavailable", `${key.address.name}: ${disksFailText}`);
      this.keys.delete(key.address.name);
      if (this.keys.size === 0) this.drop();
      intents.store(key, this.rank, open, waiter);
    });
  }

  /** Has a majority confirm the term of each lock, and with it the state that was read under it. */
  async #validate(isOnDisk: boolean): Promise<void> {
    const { runtime } = this.#host;
    const { store } = runtime;
    if (this.isDropped) throw locksLost();
    const keys = [...this.keys.values()];
    const byTerm = new Map(keys.map((key) => [key.leadership, key.address]));
    const unkept = isOnDisk ? keys.filter(({ address }) => !store.isKept!(address)) : [];
    const awaitsDisks = new Set(unkept.map(({ leadership }) => leadership));
    const confirmations = [...byTerm].map(([leadership, address]) =>
      confirmedStep(runtime, address, (open, waiter) => {
        if (open.leadership !== leadership) throw locksLost();
        store.confirmTerm(address, awaitsDisks.has(leadership) ? "kept" : "majority", waiter);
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
