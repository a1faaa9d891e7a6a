/**
 * The intents of the keys that this node leads. An intent locks its key until the root has it applied,
 * or says that the attempt will never commit. Time decides only when the key asks.
 */
import { assert } from "../../model/assert.ts";
import { noop } from "../../model/empty.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress, OpenEntity } from "../../runtime/turns/entity-address.ts";
import type { Confirmed } from "../../runtime/turns/ports.ts";
import type { StateCommit } from "../../state/commit.ts";
import { Draft } from "../../state/draft.ts";
import {
  hasIntent,
  intentId,
  intentOf,
  intentValue,
  type Intent,
} from "../../state/envelope/ledger.ts";
import { commitsOfIntent } from "../../state/intent-commits.ts";
import type { KeyLocks } from "./key-locks.ts";
import { askKey, confirmedStep, isStillLed } from "./led-keys.ts";
import { LockedKey } from "./locked-key.ts";
import { outcomeOperation, type Ticket } from "./messages.ts";

/** How long a key waits to be told before it asks its root, and between two questions. */
const askAfterMs = 500;
const noFields = {};

export class HeldIntent {
  /** The functions that resume the queries which wait for the outcome. */
  readonly queries: (() => void)[] = [];
  readonly key: LockedKey;
  readonly intent: Intent;
  readonly heldAt: number;
  askAt: number;

  constructor(key: LockedKey, intent: Intent, now: number) {
    this.key = key;
    this.intent = intent;
    this.heldAt = now;
    this.askAt = now + askAfterMs;
  }
}

export class Intents {
  /** How many intents this node has found that were stored in an earlier term. */
  inheritedCount = 0;
  discardedCount = 0;
  readonly #runtime: Runtime;
  readonly #locks: KeyLocks;
  readonly #sweepSoon: () => void;
  readonly #held = new TransientMap<EntityName, HeldIntent>();

  constructor(runtime: Runtime, locks: KeyLocks, sweepSoon: () => void) {
    this.#runtime = runtime;
    this.#locks = locks;
    this.#sweepSoon = sweepSoon;
  }

  get count(): number {
    return this.#held.size;
  }

  /** Describes the keys that have been locked since before a time of the monotonic clock. */
  waitingSince(time: number): string[] {
    return this.#held
      .values()
      .filter(({ heldAt }) => heldAt < time)
      .map(({ key, intent }) => `${key.address.name} is locked until ${intent.root} decides`);
  }

  /** Commits what an attempt has done to a key as its intent, which takes over the lock. */
  store(key: LockedKey, { id, root }: Ticket, open: OpenEntity, waiter: Confirmed): void {
    const isHeld = this.#runtime.turns.queues.get(key.address.name)?.exclusiveLock === key;
    assert(isHeld, "T2: an intent is stored only under its lock");
    assert(key.leadership === open.leadership, "T2: that lock has lasted in one term");
    assert(!hasIntent(open.entity), "T3: a key has one intent at a time");
    const intent = { attempt: id, root, incarnation: key.incarnation, commits: key.commits };
    key.disown();
    this.#hold(key, intent);
    this.#commit(key.address, [this.#ledgerCommit(open, intentValue(intent))], waiter);
  }

  /** Returns a key's intent, if it has one. One that an earlier primary has stored gets its lock. */
  find(address: EntityAddress, { entity, leadership }: OpenEntity): HeldIntent | undefined {
    if (!hasIntent(entity)) return undefined;
    const known = this.#held.get(address.name);
    if (known?.key.leadership === leadership) return known;
    const key = new LockedKey({ runtime: this.#runtime, locks: this.#locks }, address, leadership);
    key.mode = key.wanted = "exclusive";
    this.#locks.impose(key);
    const held = this.#hold(key, intentOf(entity)!);
    held.askAt = -Infinity;
    this.inheritedCount += 1;
    return held;
  }

  /** Applies or discards an attempt's intent, and resolves once the key is safely rid of it. */
  async end(address: EntityAddress, attempt: string, outcome: "apply" | "discard"): Promise<void> {
    const runtime = this.#runtime;
    let applied: LockedKey | undefined;
    await confirmedStep(runtime, address, (open, waiter) => {
      const held = this.find(address, open);
      // A deposed primary may never have seen the intent.
      if (held?.intent.attempt !== attempt)
        return runtime.store.confirmTerm(address, "kept", waiter);
      if (outcome === "apply") applied = held.key;
      else this.discardedCount += 1;
      const commits = outcome === "apply" ? commitsOfIntent(open, held.intent) : [];
      this.#commit(address, commits.length > 0 ? commits : [this.#ledgerCommit(open)], waiter);
      this.#release(held);
    });
    applied?.runAfterCommit();
  }

  abort(attempt: string): void {
    if (this.#held.size === 0) return;
    for (const { key, intent } of this.#held.values())
      if (intent.attempt === attempt) this.end(key.address, attempt, "discard").catch(noop);
  }

  sweep(): void {
    const now = this.#runtime.platform.clock.now();
    for (const held of this.#held.values()) {
      const { address, leadership } = held.key;
      if (!isStillLed(this.#runtime, address, leadership)) this.#release(held);
      else if (held.askAt <= now) void this.#ask(held);
    }
  }

  async #ask(held: HeldIntent): Promise<void> {
    const { addresses, platform } = this.#runtime;
    const { root, attempt } = held.intent;
    held.askAt = Infinity;
    try {
      const isAborted = await askKey(
        this.#runtime,
        addresses.ofName(root),
        outcomeOperation,
        attempt,
      );
      if (isAborted) await this.end(held.key.address, attempt, "discard");
    } catch {
      // The root or the key has no majority now.
    }
    held.askAt = platform.clock.now() + askAfterMs;
  }

  #hold(key: LockedKey, intent: Intent): HeldIntent {
    const outdated = this.#held.get(key.address.name);
    if (outdated !== undefined) this.#release(outdated);
    const held = new HeldIntent(key, intent, this.#runtime.platform.clock.now());
    this.#held.set(key.address.name, held);
    this.#sweepSoon();
    return held;
  }

  #release({ key, queries }: HeldIntent): void {
    this.#held.delete(key.address.name);
    for (const resume of queries) resume();
    key.release();
  }

  /** The commit that stores a key's intent, or removes it if there is no value. */
  #ledgerCommit({ entity, writer, usedUp }: OpenEntity, value?: Value): StateCommit {
    const { hybridTime } = entity;
    const draft = new Draft({ entity, shape: noFields, writer, usedUp, hybridTime });
    draft.envelope.writeLedger(intentId, value);
    return draft.finish(this.#runtime.settings)!;
  }

  #commit(address: EntityAddress, commits: readonly StateCommit[], waiter: Confirmed): void {
    const { store } = this.#runtime;
    if (commits.length === 1) store.commit(address, commits[0]!, "kept", waiter);
    else store.commitAll(address, commits, "kept", waiter);
  }
}
