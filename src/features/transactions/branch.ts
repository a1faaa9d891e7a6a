/** All that one attempt holds on one node. Until it is prepared, the node may drop it at any time. */
import type { Commitment } from "../../commitment/commitment.ts";
import { stricterAcks, type OwnAcks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import type { EntityName } from "../../model/ids.ts";
import { newestPositions, type SeenPosition } from "../../model/log-position.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { LockReport } from "../../wire/step-messages.ts";
import { isBelowAny } from "./call-paths.ts";
import { betweenTurns, openLed } from "./led-keys.ts";
import { LockedKey, type LockHost, type LockOwner } from "./locked-key.ts";
import { reportRequest, type BranchName, type Report, type Ticket } from "./messages.ts";
import type { Places } from "./places.ts";

export interface BranchHost extends LockHost {
  readonly commitment: Commitment;
  readonly places: Places;
  forget(branch: Branch): void;
}

/** A branch is dropped if its coordinator does not answer within this time. That is always safe. */
const coordinatorTimeoutMs = 5_000;

export class Branch implements LockOwner {
  readonly rank: Ticket;
  readonly name: BranchName;
  /** The locked keys, except those that have passed their changes to a line. */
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
  hasFollowed = false;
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

  /** Whether all abandoned calls are undone, so that the branch may prepare. */
  get isWhole(): boolean {
    return this.#isUndone === true;
  }

  /** The branch's name, with what counts towards the limits of a transaction. */
  get load(): BranchName {
    const load = [
      this.name[0],
      this.name[1],
      this.keys.size - this.pageKeys.size,
      this.bytes,
    ] as const;
    return this.hasFollowed ? [...load, true] : load;
  }

  /** @throws LatticeError that is worth a retry, if this node does not lead the key */
  keyAt(address: EntityAddress): LockedKey {
    const known = this.keys.get(address.name);
    if (known !== undefined) return known;
    const { runtime, commitment } = this.#host;
    const { entity, leadership } = openLed(runtime, address);
    if (entity.ledgerIfAny !== undefined) commitment.inheritLedger(address, leadership, entity);
    const key = new LockedKey(this.#host, address, leadership, this);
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
    this.#tell("wounded");
  }

  setWaiting(what: object, isWaiting: boolean): void {
    if (isWaiting) {
      const isFirst = (this.#waiting ??= new Set()).size === 0;
      this.#waiting.add(what);
      if (isFirst) this.#tell("waits");
    } else if (this.#waiting?.delete(what) === true && this.#waiting.size === 0)
      this.#tell("goes on");
  }

  /** Tells the coordinator of a conflict. One on this node hears at once, before any other lock is granted. */
  #tell(report: LockReport): void {
    const { coordinator, id: attempt } = this.rank;
    this.#host.commitment.report(coordinator, attempt, report);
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
    for (const key of [...this.keys.values()]) if (key.forget(below)) this.#letGoOfRead(key);
    this.#endWound();
  }

  /** Releases a key that no call uses, but not before the waiting changes that were read there are decided (rule T13). */
  #letGoOfRead(key: LockedKey): void {
    const line = key.incarnation < 0 ? undefined : this.#host.places.find(key.address.name);
    if (key.isSpoiled) this.drop();
    else if (line === undefined) this.letGo(key);
    else
      line.afterAll(() => {
        if (this.isDropped || key.userCount > 0 || this.keys.get(key.address.name) !== key) return;
        this.#letGoOfRead(key);
        this.#endWound();
      });
  }

  #endWound(): void {
    if (this.#isWounded && this.keys.size === 0) {
      this.#isWounded = false;
      this.#tell("spared");
    }
  }

  letGo(key: LockedKey): void {
    assert(!key.isWritten, "T11: a key with a change stays locked");
    this.keys.delete(key.address.name);
    this.pageKeys.delete(key);
    key.release();
  }

  /** Releases the locks, and fails the calls that are left. Its places stay. */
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
