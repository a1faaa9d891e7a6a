/** Brings the decisions of the roots that this node leads to their intents, and then removes them. */
import { assert } from "../../model/assert.ts";
import type { EntityName } from "../../model/ids.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Chore } from "../../runtime/scheduler/housekeeping.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Draft } from "../../state/draft.ts";
import { decisionsOf } from "../../state/envelope/ledger.ts";
import type { Intents } from "./intents.ts";
import { askKey, betweenTurns, confirmedStep } from "./led-keys.ts";
import { applyOperation } from "./messages.ts";

/** How many keys of one decision are told at once. */
const parallelMax = 1_024;
/** With more decisions than this, a node removes them without waiting for its housekeeping. */
const lingeringMax = 64;

export class Delivery {
  readonly root: EntityAddress;
  readonly attempt: string;
  /** The keys that have not confirmed the decision. */
  readonly untold: Set<EntityName>;
  readonly begunAt: number;
  /** The try that is under way or has succeeded. */
  sending: Promise<void> | undefined = undefined;
  isBeingRemoved = false;

  constructor(root: EntityAddress, attempt: string, keys: readonly EntityName[], now: number) {
    this.root = root;
    this.attempt = attempt;
    this.untold = new Set(keys);
    this.begunAt = now;
  }
}

export class Decisions implements Chore {
  readonly #runtime: Runtime;
  readonly #intents: Intents;
  readonly #sweepSoon: () => void;
  readonly #deliveries = new TransientMap<string, Delivery>();

  constructor(runtime: Runtime, intents: Intents, sweepSoon: () => void) {
    this.#runtime = runtime;
    this.#intents = intents;
    this.#sweepSoon = sweepSoon;
  }

  get count(): number {
    return this.#deliveries.size;
  }

  /** Describes the decisions that have been under way since before a time of the monotonic clock. */
  waitingSince(time: number): string[] {
    return this.#deliveries
      .values()
      .filter(({ begunAt, untold }) => begunAt < time && untold.size > 0)
      .map(({ root, untold: [first] }) => `${root.name} has committed, and waits for ${first!}`);
  }

  /** Whether a key has yet to confirm a decision. */
  get hasUntold(): boolean {
    return this.#deliveries.values().some(({ untold }) => untold.size > 0);
  }

  /** Whether a decision is being delivered, or has been. */
  isSent(attempt: string): boolean {
    return this.#deliveries.get(attempt)?.sending !== undefined;
  }

  /** Delivers a decision that is safely stored, and resolves once all its keys have applied it. */
  deliver(root: EntityAddress, attempt: string, keys: readonly EntityName[]): Promise<void> {
    let delivery = this.#deliveries.get(attempt);
    if (delivery === undefined) {
      delivery = new Delivery(root, attempt, keys, this.#runtime.platform.clock.now());
      this.#deliveries.set(attempt, delivery);
      this.#sweepSoon();
    }
    return (delivery.sending ??= this.#send(delivery));
  }

  /** Delivers all decisions that a root stores, whichever primary has made them. */
  async deliverAll(root: EntityAddress): Promise<void> {
    const runtime = this.#runtime;
    let decisions!: ReturnType<typeof decisionsOf>;
    await confirmedStep(runtime, root, ({ entity }, waiter) => {
      decisions = decisionsOf(entity);
      runtime.store.confirm(root, "kept", waiter);
    });
    await Promise.all([...decisions].map(([attempt, keys]) => this.deliver(root, attempt, keys)));
  }

  async #send(delivery: Delivery): Promise<void> {
    const keys = [...delivery.untold];
    for (let at = 0; at < keys.length; at += parallelMax)
      await Promise.all(keys.slice(at, at + parallelMax).map((key) => this.#tell(key, delivery)));
    if (delivery.untold.size === 0) return;
    delivery.sending = undefined;
    throw new Error("a key has not applied the decision");
  }

  async #tell(name: EntityName, { attempt, untold }: Delivery): Promise<void> {
    const { addresses, partitions } = this.#runtime;
    const address = addresses.ofName(name);
    const ask = (): Promise<boolean> => askKey(this.#runtime, address, applyOperation, attempt);
    try {
      const isHere = partitions.isPrimary(address.partition);
      await (isHere ? this.#intents.end(address, attempt, "apply").catch(ask) : ask());
      untold.delete(name);
    } catch {
      // The key has no majority. A later sweep tries again.
    }
  }

  /** Repeats the deliveries that have failed, and has the others removed. */
  sweep(): void {
    const { partitions, housekeeping } = this.#runtime;
    for (const { root, attempt, sending } of this.#deliveries.values()) {
      if (!partitions.isPrimary(root.partition)) this.#deliveries.delete(attempt);
      else if (sending === undefined) this.deliver(root, attempt, []).catch(() => undefined);
    }
    if (this.count === 0) return;
    if (this.count > lingeringMax || !housekeeping.putOff(this)) this.#removeDelivered();
  }

  doChore(): void {
    betweenTurns(this.#runtime, () => this.#removeDelivered());
  }

  /** Removes the delivered decisions, with one commit for each root. */
  #removeDelivered(): void {
    const byRoot = new Map<EntityName, Delivery[]>();
    for (const delivery of this.#deliveries.values()) {
      const { root, untold, isBeingRemoved } = delivery;
      if (untold.size > 0 || isBeingRemoved) continue;
      delivery.isBeingRemoved = true;
      if (byRoot.get(root.name)?.push(delivery) === undefined) byRoot.set(root.name, [delivery]);
    }
    for (const delivered of byRoot.values()) this.#remove(delivered);
  }

  #remove(delivered: readonly Delivery[]): void {
    const isTold = delivered.every(({ untold }) => untold.size === 0);
    assert(isTold, "T6: a decision is kept until each key is rid of its intent");
    const change = (draft: Draft): void => {
      if (draft.entity.ledgerIfAny === undefined) return;
      for (const { attempt } of delivered) draft.envelope.writeLedger(attempt, undefined);
    };
    this.#runtime.turns.runInternal(delivered[0]!.root, change, ({ type }) => {
      for (const { attempt } of delivered) this.#deliveries.delete(attempt);
      if (type !== "ok") this.#sweepSoon();
    });
  }
}
