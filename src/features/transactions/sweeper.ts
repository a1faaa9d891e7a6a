/** Looks after what transactions have left open on this node, for as long as there is any. */
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Entity } from "../../state/entity.ts";
import { decisionsOf } from "../../state/envelope/ledger.ts";
import { Branches } from "./branches.ts";
import { Decisions } from "./decisions.ts";
import { Intents } from "./intents.ts";
import { KeyLocks } from "./key-locks.ts";
import { betweenTurns, openLed } from "./led-keys.ts";

const sweepEveryMs = 100;
/** A key that has waited this long is reported to operators. */
const stuckAfterMs = 5_000;
const examplesMax = 3;

export class Sweeper {
  readonly intents: Intents;
  readonly branches: Branches;
  readonly decisions: Decisions;
  readonly #runtime: Runtime;
  /** The led keys that have a ledger. Some have it from an earlier primary, or from a backup. */
  readonly #keys = new TransientMap<EntityName, EntityName>();
  #isDue = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    const locks = new KeyLocks(runtime);
    this.intents = new Intents(runtime, locks, this.#sweepSoon);
    this.branches = new Branches(runtime, locks, this.intents, this.#sweepSoon);
    this.decisions = new Decisions(runtime, this.intents, this.#sweepSoon);
  }

  get isIdle(): boolean {
    return this.#keys.size + this.branches.count + this.intents.count + this.decisions.count === 0;
  }

  /** What has waited for long, in words for operators. */
  get stuck(): { readonly count: number; readonly problem: string } | undefined {
    const since = this.#runtime.platform.clock.now() - stuckAfterMs;
    const waits = [...this.intents.waitingSince(since), ...this.decisions.waitingSince(since)];
    if (waits.length === 0) return undefined;
    const more = waits.length > examplesMax ? `; and ${waits.length - examplesMax} more` : "";
    const examples = waits.sort().slice(0, examplesMax).join("; ") + more;
    return { count: waits.length, problem: `transactions are stuck (${examples})` };
  }

  committed({ name, ledgerIfAny }: Entity): void {
    if (ledgerIfAny !== undefined) {
      this.#keys.set(name, name);
      this.#sweepSoon();
    } else if (this.#keys.size > 0) this.#keys.delete(name);
  }

  /** A partition that this node stops leading reports no more commits, not even its last one. */
  partitionChanged(): void {
    if (this.#keys.size > 0) this.#sweepSoon();
  }

  readonly #sweepSoon = (): void => {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#runtime.scheduler.after(sweepEveryMs, () => betweenTurns(this.#runtime, this.#sweep));
  };

  readonly #sweep = (): void => {
    this.#isDue = false;
    // Decisions that only wait for their removal need no further sweep.
    if (this.branches.count + this.intents.count > 0 || this.decisions.hasUntold) this.#sweepSoon();
    for (const name of this.#keys.values()) this.#resume(name);
    this.branches.sweep();
    this.intents.sweep();
    this.decisions.sweep();
  };

  /** Takes up the entries of a key's ledger that nobody is working on. */
  #resume(name: EntityName): void {
    const { addresses, partitions } = this.#runtime;
    const address = addresses.ofName(name);
    try {
      const open = openLed(this.#runtime, address);
      if (open.entity.ledgerIfAny === undefined) this.#keys.delete(name);
      this.intents.find(address, open);
      const attempts = [...decisionsOf(open.entity).keys()];
      if (!attempts.every((attempt) => this.decisions.isSent(attempt)))
        this.decisions.deliverAll(address).catch(this.#sweepSoon);
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      if (partitions.replica(address.partition)?.role !== "primary") this.#keys.delete(name);
      else this.#sweepSoon();
    }
  }
}
