/** The part of one branch in a round of preparing: it passes its changes to their lines, and then validates its reads. */
import type { Confirmation, Waiter } from "../../commitment/types.ts";
import type { Share } from "../../commitment/line.ts";
import { waitsForDisks } from "../../model/acks.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName, NodeId, PartitionId } from "../../model/ids.ts";
import { newestPositions, type SeenPosition } from "../../model/log-position.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { disksFailText } from "../../runtime/turns/turn-failures.ts";
import type { PrepareStep } from "../../wire/step-messages.ts";
import { positionsOf, type Branch, type BranchHost } from "./branch.ts";
import { locksLost } from "./failures.ts";
import { isStillLed, openLed } from "./led-keys.ts";
import type { LockedKey } from "./locked-key.ts";

const none: readonly never[] = [];

export class Preparation implements Waiter {
  readonly #host: BranchHost;
  readonly #branch: Branch;
  readonly #coordinator: NodeId;
  readonly #step: PrepareStep;
  /** The keys that get an intent. */
  readonly #written: EntityAddress[] = [];
  #seen: readonly SeenPosition[] = none;
  /** How many intents or terms have yet to be confirmed. */
  #awaitedCount = 0;
  #phase: "storing" | "validating" | "over" = "storing";

  constructor(host: BranchHost, branch: Branch, coordinator: NodeId, step: PrepareStep) {
    this.#host = host;
    this.#branch = branch;
    this.#coordinator = coordinator;
    this.#step = step;
  }

  start(): void {
    try {
      if (!this.#branch.isWhole) throw locksLost();
      if (this.#step.decider !== "") this.#seal();
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      return this.#fail(error.message);
    }
    if (this.#branch.keys.size === 0) this.#branch.drop();
    if (this.#awaitedCount === 0) this.#stored();
  }

  /** Ends the locks of the changed keys, which their places then hold (rule T13). */
  #seal(): void {
    const { places, commitment } = this.#host;
    const { attempt, decider, decides } = this.#step;
    const branch = this.#branch;
    const keys: LockedKey[] = [];
    for (const key of branch.keys.values()) if (key.isWritten) keys.push(this.#checked(key));
    const shares = new Map<PartitionId, Share>();
    let deciding: Share | undefined;
    if (decides) {
      const key = keys.find(({ address }) => address.name === decider);
      if (key === undefined) throw locksLost();
      deciding = commitment.shares.begin(attempt, key.address, key.leadership, this.#coordinator);
      shares.set(key.address.partition, deciding);
    }
    for (const key of keys) {
      const { address, leadership } = key;
      let share = shares.get(address.partition);
      if (share === undefined) {
        share = commitment.shares.begin(attempt, address, leadership, this.#coordinator);
        shares.set(address.partition, share);
      }
      if (share !== deciding) this.#written.push(address);
      branch.keys.delete(address.name);
      places.addLocked(share, key);
    }
    for (const share of shares.values()) {
      if (share === deciding) continue;
      this.#awaitedCount += 1;
      commitment.shares.prepare(share, decider, this);
    }
    // Only now do the lines know whether the next handlers may run on these changes.
    for (const key of keys) key.release();
  }

  #checked(key: LockedKey): LockedKey {
    const open = this.#host.places.open(key.address);
    key.check(open);
    // An intent that cannot be kept would only block its key.
    if (open.disksFail === true)
      throw new LatticeError("unavailable", `${key.address.name}: ${disksFailText}`);
    return key;
  }

  confirmed(confirmation: Confirmation): void {
    if (confirmation.type !== "ok" || confirmation.degraded) return this.#fail("");
    if (--this.#awaitedCount > 0) return;
    if (this.#phase === "storing") this.#stored();
    else this.#answer();
  }

  #stored(): void {
    const { runtime, commitment, places } = this.#host;
    const { validates, inSession } = this.#step;
    if (inSession) {
      // A note does not count as a change of its key.
      const seen = this.#written.flatMap((address) => {
        const mark = runtime.store.standingOf(address)?.shown;
        return mark === undefined ? [] : { partition: address.partition, mark };
      });
      if (seen.length < this.#written.length) return this.#fail("");
      this.#seen = newestPositions(seen);
    }
    const { keys } = this.#branch;
    if (validates === "no" || keys.size === 0) return this.#answer();
    this.#phase = "validating";
    const read = [...keys.values()];
    commitment.queue.push(() => places.whenDrained(read, () => this.#validate(read)));
  }

  /** Has a majority confirm the term of each lock, and with it the state that was read under it (rule T4). */
  #validate(keys: readonly LockedKey[]): void {
    const { runtime } = this.#host;
    const { store } = runtime;
    const branch = this.#branch;
    const isLost = ({ isSpoiled, address, leadership }: LockedKey): boolean =>
      isSpoiled || !isStillLed(runtime, address, leadership);
    if (branch.isDropped || keys.some(isLost)) return this.#fail("");
    const byTerm = new Map(keys.map((key) => [key.leadership, key.address]));
    try {
      for (const address of byTerm.values()) openLed(runtime, address);
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      return this.#fail(error.message);
    }
    if (this.#step.inSession)
      this.#seen = newestPositions([...this.#seen, ...positionsOf(runtime, keys)]);
    // An intent on disk must not outlast what its transaction has read.
    const isOnDisk =
      this.#step.validates === "on disk" || this.#written.length > 0 || waitsForDisks(branch.acks);
    const unkept = isOnDisk ? keys.filter(({ address }) => !store.isKept!(address)) : [];
    const awaitsDisks = new Set(unkept.map(({ leadership }) => leadership));
    this.#awaitedCount = byTerm.size;
    for (const [leadership, address] of byTerm)
      store.confirmTerm(address, awaitsDisks.has(leadership) ? "kept" : "majority", this);
    branch.drop();
  }

  #answer(): void {
    if (this.#phase === "over") return;
    const holdsReads = this.#phase === "storing" && this.#branch.keys.size > 0;
    this.#phase = "over";
    const written: EntityName[] = [];
    for (const { name } of this.#written) written.push(name);
    const { attempt } = this.#step;
    const step = { type: "prepared", attempt, written, holdsReads, seen: this.#seen } as const;
    this.#host.commitment.queue.send(this.#coordinator, step);
  }

  #fail(problem: string): void {
    if (this.#phase === "over") return;
    this.#phase = "over";
    const step = { type: "unprepared", attempt: this.#step.attempt, problem } as const;
    this.#host.commitment.queue.send(this.#coordinator, step);
  }
}
