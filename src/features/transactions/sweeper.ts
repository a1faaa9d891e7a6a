/** Takes up the transactions that this node inherits, and looks after all that are open, for as long as there are any. */
import type { Commitment } from "../../commitment/commitment.ts";
import type { Key } from "../../commitment/types.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Chore } from "../../runtime/scheduler/housekeeping.ts";
import type { Entity } from "../../state/entity.ts";
import type { Branches } from "./branches.ts";
import { betweenTurns, openLed } from "./led-keys.ts";

const sweepEveryMs = 100;
/** A key that has waited this long is reported to operators. */
const stuckAfterMs = 5_000;
const examplesMax = 3;

export class Sweeper implements Chore {
  readonly #runtime: Runtime;
  readonly #commitment: Commitment;
  readonly #branches: Branches;
  /** The led keys that have a ledger. Some have it from an earlier primary, or from a backup. */
  readonly #keys = new TransientMap<EntityName, EntityName>();
  /** The term in which the notes of each partition have been taken up. */
  readonly #takenUp: (object | undefined)[] = [];
  #isDue = false;
  #isPutOff = false;

  constructor(runtime: Runtime, commitment: Commitment, branches: Branches) {
    this.#runtime = runtime;
    this.#commitment = commitment;
    this.#branches = branches;
  }

  get isIdle(): boolean {
    return this.#keys.size + this.#branches.count === 0 && this.#commitment.isIdle;
  }

  /** What has waited for long, in words for operators. */
  get stuck(): { readonly count: number; readonly problem: string } | undefined {
    const since = this.#runtime.platform.clock.now() - stuckAfterMs;
    const { shares, decisions } = this.#commitment;
    const waits: string[] = [];
    for (const { isStored, madeAt, places, decider } of shares.all)
      if (isStored && madeAt < since)
        for (const { line } of places)
          waits.push(`${line.key.name} is locked until ${decider} decides`);
    for (const { isTold, madeAt, key, untold } of decisions.all) {
      const [first] = untold;
      if (!isTold && madeAt < since)
        waits.push(`${key.name} has committed, and waits for ${first!}`);
    }
    if (waits.length === 0) return undefined;
    const more = waits.length > examplesMax ? `; and ${waits.length - examplesMax} more` : "";
    const examples = waits.sort().slice(0, examplesMax).join("; ") + more;
    return { count: waits.length, problem: `transactions are stuck (${examples})` };
  }

  /** Takes up the notes of a partition, unless that has been done in this term. Returns whether that has locked a key. */
  takeUp(partition: PartitionId, leadership: object): boolean {
    if (this.#takenUp[partition] === leadership) return false;
    this.#takenUp[partition] = leadership;
    const { shares } = this.#commitment;
    const before = shares.inheritedCount;
    this.#commitment.inheritNotes(leadership, this.#runtime.partitions.replica(partition)!.notes);
    return shares.inheritedCount > before;
  }

  /** Notes an intent that was given up. After degraded service its term may go on, and must then find it again. */
  intentLost({ name, partition }: Key): void {
    this.#takenUp[partition] = undefined;
    this.#runtime.addresses.ofName(name).opened = undefined;
  }

  partitionChanged(partition: PartitionId, leads: boolean): void {
    this.#takenUp[partition] = undefined;
    const { queue, shares } = this.#commitment;
    if (!shares.isEmpty)
      for (const share of shares.all) if (share.key.partition === partition) queue.push(share);
    const leadership = this.#runtime.partitions.replica(partition)?.leadership;
    if (leads && leadership !== undefined) this.takeUp(partition, leadership);
    // A partition that this node stops leading reports no more commits, not even its last one.
    if (this.#keys.size > 0) this.sweepSoon();
  }

  committed({ name, ledgerIfAny }: Entity): void {
    if (ledgerIfAny !== undefined) {
      this.#keys.set(name, name);
      this.sweepSoon();
    } else if (this.#keys.size > 0) this.#keys.delete(name);
  }

  sweepSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#runtime.scheduler.after(sweepEveryMs, () => betweenTurns(this.#runtime, this.#sweep));
  }

  tidyLater(): void {
    if (this.#isPutOff) return;
    this.#isPutOff = true;
    const { housekeeping, scheduler } = this.#runtime;
    if (!housekeeping.putOff(this)) scheduler.after(sweepEveryMs, () => this.doChore());
  }

  doChore(): void {
    this.#isPutOff = false;
    this.#commitment.queue.push(() => this.#commitment.tidy());
  }

  readonly #sweep = (): void => {
    this.#isDue = false;
    const { shares, queue } = this.#commitment;
    if (this.#keys.size + this.#branches.count > 0 || !shares.isEmpty) this.sweepSoon();
    for (const name of this.#keys.values()) this.#resume(name);
    this.#branches.sweep();
    queue.push(() => shares.sweep());
  };

  /** Takes up the entries of a key's ledger that nobody is working on. */
  #resume(name: EntityName): void {
    const { addresses, partitions } = this.#runtime;
    const address = addresses.ofName(name);
    try {
      const { entity, leadership } = openLed(this.#runtime, address);
      if (entity.ledgerIfAny === undefined) this.#keys.delete(name);
      else this.#commitment.inheritLedger(address, leadership, entity);
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      if (partitions.replica(address.partition)?.role !== "primary") this.#keys.delete(name);
    }
  }
}
