/** Ties the lines of waiting changes to the queues, locks, searches and moves of their keys. */
import type { Commitment } from "../../commitment/commitment.ts";
import { Line, type Made, type Place, type Share } from "../../commitment/line.ts";
import type { Key } from "../../commitment/types.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { EntityAddress, OpenEntity } from "../../runtime/turns/entity-address.ts";
import { EntityQueue } from "../../runtime/turns/entity-queue.ts";
import { locksLost, notLed } from "./failures.ts";
import { openLed } from "./led-keys.ts";
import type { LockedKey } from "./locked-key.ts";
import type { OpenChange, OpenChanges } from "./open-changes.ts";

/** What this node keeps about a place. */
export class PlaceOwner {
  /** The code that has made the change, unless it was inherited. */
  code: RegisteredFunction | undefined = undefined;
  /** The lock that the place has replaced, with the callbacks of `ctx.afterCommit`. */
  key: LockedKey | undefined = undefined;
  change: OpenChange | undefined = undefined;
  delaysMoves = false;
}

const ownerOf = ({ owner }: Place): PlaceOwner => owner as PlaceOwner;

export class Places {
  readonly #runtime: Runtime;
  readonly #commitment: Commitment;
  readonly #changes: OpenChanges;

  constructor(runtime: Runtime, commitment: Commitment, changes: OpenChanges) {
    this.#runtime = runtime;
    this.#commitment = commitment;
    this.#changes = changes;
  }

  /** Returns a key's line, if changes wait for it. */
  find(name: EntityName): Line | undefined {
    return this.#runtime.turns.queues.get(name)?.line as Line | undefined;
  }

  lineOf(address: Key): Line {
    const { queues } = this.#runtime.turns;
    let queue = queues.get(address.name);
    if (queue === undefined) queues.set(address.name, (queue = new EntityQueue(address.name)));
    return (queue.line as Line | undefined) ?? (queue.line = new Line(address));
  }

  /**
   * Returns a key with the changes that wait for it.
   * @throws LatticeError that is worth a retry, if nothing may run on those
   */
  withLine({ name }: EntityAddress, open: OpenEntity): OpenEntity {
    const line = this.find(name);
    if (line === undefined || open.degraded) return open;
    const { writer, usedUp, degraded, watermark, copiesMax, leadership, disksFail = false } = open;
    if (!line.isFirm || line.places[0]!.share.leadership !== leadership) throw notLed(name);
    const entity = line.stateOn(open.entity);
    return { entity, writer, usedUp, degraded, watermark, copiesMax, leadership, disksFail };
  }

  /** @throws LatticeError that is worth a retry, unless this node leads the key and a handler may run on it */
  open(address: EntityAddress): OpenEntity {
    return this.withLine(address, openLed(this.#runtime, address));
  }

  /** Gives the commits of a key that the caller has alone a place in its line. */
  add(
    share: Share,
    address: EntityAddress,
    made: Made,
    code: RegisteredFunction | undefined,
  ): Place {
    // A line must drain for a move, and a merge after a split must not be hidden from later handlers.
    const isFirm =
      code?.settings.whenSplit === "refuse" &&
      this.#runtime.moves?.isAwaited(address.partition) !== true;
    const place = this.#commitment.shares.place(share, address, made, isFirm);
    ownerOf(place).code = code;
    return place;
  }

  /** Passes a lock on to a place, and the caller must then release it. */
  addLocked(share: Share, key: LockedKey): void {
    ownerOf(this.add(share, key.address, key, key.code)).key = key;
  }

  placed(place: Place): void {
    const owner = (place.owner = new PlaceOwner());
    if (place.commits.length > 0) owner.change = this.#changes.placed(place);
    if (!place.share.isStored) this.#delayMoves(place, true);
  }

  stored(place: Place): void {
    // The next primary would inherit the intent, but neither its caller nor its callbacks.
    if (place.share.waiter === undefined && !this.hasAfterCommit(place))
      this.#delayMoves(place, false);
  }

  /** Whether this node may leave without failing a call, or has waited long enough for that. */
  get mayLeave(): boolean {
    const mayStay = (place: Place): boolean =>
      !ownerOf(place).delaysMoves || (place.share.isStored && place.line.isStuck);
    return this.#commitment.shares.all.every(({ places }) => places.every(mayStay));
  }

  #delayMoves(place: Place, delays: boolean): void {
    const owner = ownerOf(place);
    if (owner.delaysMoves === delays) return;
    owner.delaysMoves = delays;
    this.#runtime.moves?.countLocks(place.line.key.partition, delays ? 1 : -1);
  }

  appending(place: Place): void {
    const { change } = ownerOf(place);
    if (change !== undefined) change.commit = place.commits.at(-1);
  }

  hasAfterCommit(place: Place): boolean {
    return ownerOf(place).key?.hasAfterCommit === true;
  }

  committed(place: Place): void {
    ownerOf(place).key?.runAfterCommit();
  }

  left(place: Place, how: "appended" | "undone" | "lost"): void {
    const { turns } = this.#runtime;
    const { change } = ownerOf(place);
    const { line } = place;
    const { name, functionName } = line.key;
    this.#delayMoves(place, false);
    if (how !== "appended" && change !== undefined) this.#changes.end(change);
    const queue = turns.queues.get(name);
    if (queue?.line !== line) return;
    if (line.places.length === 0) queue.line = undefined;
    turns.unlocked(queue, functionName);
  }

  /** Fails the handler and the locks that have seen a key's waiting changes. */
  spoil(name: EntityName): void {
    const { turns } = this.#runtime;
    const queue = turns.queues.get(name);
    for (const lock of queue?.locks?.held ?? []) lock.spoil();
    if (queue?.running !== undefined) turns.abort(queue.running, locksLost());
  }

  /** Calls `done` once no change waits for any of these keys. They must be locked, so that none is added. */
  whenDrained(keys: readonly LockedKey[], done: () => void, from = 0): void {
    for (let at = from; at < keys.length; at++) {
      const line = this.find(keys[at]!.address.name);
      if (line !== undefined) return line.afterAll(() => this.whenDrained(keys, done, at + 1));
    }
    done();
  }

  /** Whether code that a deploy has since replaced may have made a waiting change to a function's keys in a partition. */
  holdsReplacedCode(functionName: string, partition: PartitionId): boolean {
    const isReplaced = (place: Place): boolean =>
      place.line.key.functionName === functionName && ownerOf(place).code?.isReplaced !== false;
    return this.#commitment.shares.all.some(
      ({ key, places }) => key.partition === partition && places.some(isReplaced),
    );
  }
}
