/**
 * Removes answered calls from their sender's outbox. A sender has one such commit under way at a
 * time, which covers all answers so far and is retried until it is known to have succeeded. Most wait
 * for the node's housekeeping. Meanwhile, the sender's next handler that sends removes them for free.
 */
import { majority } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import type { LatticeError } from "../../model/error.ts";
import type { Random } from "../../model/random.ts";
import type { Timers } from "../../platform/platform.ts";
import type { Draft } from "../../state/draft.ts";
import type { OutboxEntry, SendLoad } from "../../state/envelope/outbox.ts";
import type { AddressCache } from "../calls/address-cache.ts";
import { isInternalName } from "../registry/internal-name.ts";
import type { Chore, Housekeeping } from "../scheduler/housekeeping.ts";
import { isDeliberate } from "../turns/deliberate-refusal.ts";
import type { TurnOutcome } from "../turns/ports.ts";
import type { Turns } from "../turns/turns.ts";
import type { DeliveryDispatcherOptions } from "./delivery-dispatcher.ts";
import { retryDelayMs } from "./redelivery.ts";
import type { Answered, Sender } from "./sender.ts";

export interface ConfirmationServices extends Pick<DeliveryDispatcherOptions, "partitions"> {
  /** Timers that are cancelled when the node stops. */
  readonly timers: Timers;
  readonly random: Random;
  readonly turns: Turns;
  readonly addresses: AddressCache;
  readonly housekeeping: Housekeeping;
  /** Reports a call that cannot arrive again: its last attempt is over, and a majority holds its removal. */
  readonly settle: (call: Answered) => void;
  /** Called when a sender has nothing left to deliver or to confirm. */
  readonly onEmpty: (sender: Sender) => void;
}

/** The retry delay after a failed attempt to remove delivered calls from an outbox. */
const unconfirmed = { retryAfterMs: 50 };
/** An outbox that holds more than this may soon need its room, so its removals never wait. */
export const lingeringMax: SendLoad = { count: 64, bytes: 64 * 1_024 };

export class Confirmations implements Chore {
  readonly #sender: Sender;
  readonly #services: ConfirmationServices;
  /** The answered calls that the next commit removes. */
  #over: Answered[] = [];
  /** How many of the first of those a handler's commit is about to remove. */
  #carriedCount = 0;
  /** Whether a handler's commit has removed a call in this period of the housekeeping. */
  #hasMoved = false;
  #isIdle = true;
  /** Whether the next commit removes a call that must not linger. */
  #isUrgent = false;
  /** Whether the next commit waits for the housekeeping. */
  #isWaiting = false;
  #failedAttempts = 0;

  constructor(sender: Sender, services: ConfirmationServices) {
    this.#sender = sender;
    this.#services = services;
  }

  /** Whether no commit is scheduled or under way. */
  get isIdle(): boolean {
    return this.#isIdle;
  }

  /** The answered calls that are still in the outbox, unless a commit is removing them. */
  get lingering(): readonly OutboxEntry[] {
    return this.#over.map(({ entry }) => entry).filter((entry) => this.#sender.pending.has(entry));
  }

  /** Schedules the removal of a call. */
  add(call: Answered): void {
    this.#over.push(call);
    this.#isUrgent ||= call.error !== undefined || !this.#mayLinger(call.entry);
    if (this.#isIdle) this.#schedule();
    else if (this.#isUrgent) this.#stopWaiting();
  }

  /** Has a handler's commit remove the calls that linger. If it fails, they go on waiting. */
  addTo(draft: Pick<Draft, "writer" | "envelope">): void {
    if (!this.#isWaiting) return;
    const entries: OutboxEntry[] = [];
    // Only the calls of this term are sure not to come back once the committed outbox lacks them.
    while (this.#over[this.#carriedCount]?.entry.writer === draft.writer)
      entries.push(this.#over[this.#carriedCount++]!.entry);
    draft.envelope.confirm(entries);
  }

  /** Settles the calls that handlers' commits have removed. Call it when `pending` has changed. */
  review(): void {
    const sender = this.#sender;
    while (this.#carriedCount > 0 && !sender.pending.has(this.#over[0]!.entry)) {
      this.#carriedCount -= 1;
      this.#hasMoved = true;
      this.#services.settle(this.#over.shift()!);
    }
  }

  /** Makes the commit that was put off, unless handlers keep doing its work. */
  doChore(): void {
    const hasMoved = this.#hasMoved;
    this.#hasMoved = false;
    if (!this.#isWaiting || (hasMoved && this.#services.housekeeping.putOff(this))) return;
    this.#isWaiting = false;
    this.#commit();
  }

  #stopWaiting(): void {
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.#services.timers.defer(() => this.#commit());
  }

  /**
   * An event or a redelivered call may not linger: only so many of them fit into the outbox, and the next is waiting for room.
   */
  #mayLinger({ operation, wasParked }: OutboxEntry): boolean {
    const { pending, bytes } = this.#sender;
    if (pending.count > lingeringMax.count || bytes > lingeringMax.bytes) return false;
    return wasParked !== true && !isInternalName(operation);
  }

  #schedule(): void {
    const { timers, random, housekeeping } = this.#services;
    const commit = (): void => this.#commit();
    this.#isIdle = false;
    if (this.#failedAttempts > 0)
      timers.after(retryDelayMs(this.#failedAttempts, unconfirmed, random), commit);
    else if (!this.#isUrgent && housekeeping.putOff(this)) this.#isWaiting = true;
    else timers.defer(commit);
  }

  /** Commits the removal of the answered calls, and parks those that have failed. */
  #commit(): void {
    if (this.#sender.isDropped) return;
    assert(!this.#isIdle && !this.#isWaiting, "a sender has one removal under way at a time");
    const { turns, addresses } = this.#services;
    const over = this.#over;
    this.#over = [];
    this.#carriedCount = 0;
    this.#isUrgent = false;
    if (over.length === 0) return this.#goOn();
    turns.runInternal(
      addresses.ofName(this.#sender.name),
      (draft) => {
        for (const { entry, error } of over.filter(isRefused))
          if (draft.outbox.pending.has(entry))
            draft.envelope.park(entry, error, isDeliberate(error));
        draft.envelope.confirm(over.filter((call) => !isRefused(call)).map(({ entry }) => entry));
      },
      (outcome) => this.#committed(over, outcome),
    );
  }

  #committed(over: readonly Answered[], outcome: TurnOutcome): void {
    const { partition, pending, isDropped } = this.#sender;
    const { partitions } = this.#services;
    // If this node leads the sender again, its calls may already be in flight once more.
    if (isDropped) return;
    if (outcome.type === "ok") {
      this.#failedAttempts = 0;
      const ownerCount = partitions.replica(partition)?.owners?.processes.length;
      if (outcome.copies >= majority(ownerCount ?? Infinity))
        for (const call of over) this.#services.settle(call);
    } else {
      this.#failedAttempts += 1;
      this.#over = [...over.filter(({ entry }) => pending.has(entry)), ...this.#over];
    }
    this.#goOn();
  }

  #goOn(): void {
    this.#isIdle = true;
    if (this.#over.length > 0) this.#schedule();
    else if (this.#sender.pending.count === 0) this.#services.onEmpty(this.#sender);
  }
}

function isRefused(call: Answered): call is Answered & { readonly error: LatticeError } {
  return call.error !== undefined;
}
