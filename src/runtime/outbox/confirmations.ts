/**
 * Removes answered calls from their sender's outbox. A sender has one such commit under way at a
 * time, which covers all answers so far and is retried until it is known to have succeeded. While a
 * busy node holds that commit back, the sender's next handler that sends removes them for free.
 */
import { assert } from "../../model/assert.ts";
import type { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId, WriterId } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Draft } from "../../state/draft.ts";
import type { OutboxEntry, SendLoad } from "../../state/envelope/outbox.ts";
import type { SendSet } from "../../state/envelope/send-set.ts";
import type { ConfirmationPace } from "./confirmation-pace.ts";
import { retryDelayMs } from "./redelivery.ts";

/** An entity with an outbox. */
export interface SendingEntity {
  readonly name: EntityName;
  readonly partition: PartitionId;
  /** The caller id of the entity's calls that `writer` has numbered. */
  callerOf(writer: WriterId): string;
}

export interface ConfirmingSender extends SendingEntity {
  /** The calls in the entity's committed outbox. */
  readonly pending: SendSet;
  /** The estimated encoded size of those calls. */
  readonly bytes: number;
  /** Whether this node has stopped delivering for the entity. */
  isDropped: boolean;
}

export interface RefusedSend {
  readonly entry: OutboxEntry;
  readonly error: LatticeError;
}

/** A call that has taken effect, or that its target has refused for good. */
export class Answered {
  readonly entry: OutboxEntry;
  readonly target: EntityName;
  readonly error: LatticeError | undefined;

  constructor(entry: OutboxEntry, target: EntityName, error: LatticeError | undefined) {
    this.entry = entry;
    this.target = target;
    this.error = error;
  }
}

export interface ConfirmationPort {
  /** Whether a call that took effect can stay in its outbox for a moment without harm. */
  mayLinger(entry: OutboxEntry): boolean;
  /**
   * Commits the removal of calls from the sender's outbox, and keeps the refused ones for inspection.
   * `done` learns whether a majority holds the commit, or gets `undefined` if it may have failed.
   */
  confirm(
    sender: SendingEntity,
    over: readonly Answered[],
    done: (isHeld: boolean | undefined) => void,
  ): void;
  /** Reports a call that cannot arrive again: its last attempt is over, and a majority holds its removal. */
  settled(sender: SendingEntity, call: Answered): void;
}

export interface ConfirmationOptions {
  readonly platform: Pick<Platform, "timers" | "random">;
  readonly port: ConfirmationPort;
  readonly pace: ConfirmationPace;
  /** Called when a sender has nothing left to deliver or to confirm. */
  readonly onEmpty: (sender: ConfirmingSender) => void;
}

/** The retry delay after a failed attempt to remove delivered calls from an outbox. */
const unconfirmed = { retryAfterMs: 50 };
/** An outbox that holds more than this may soon need its room, so its removals never wait. */
export const lingeringMax: SendLoad = { count: 64, bytes: 64 * 1_024 };

export class Confirmations {
  readonly #sender: ConfirmingSender;
  readonly #options: ConfirmationOptions;
  /** The answered calls that the next commit removes. */
  #over: Answered[] = [];
  /** How many of the first of those a handler's commit is about to remove. */
  #carriedCount = 0;
  /** Whether a handler's commit has removed a call since the pace's period began. */
  #hasMoved = false;
  #isIdle = true;
  /** Whether the next commit removes a call that must not linger. */
  #isUrgent = false;
  /** Whether the node's pace holds the next commit back. */
  #isWaiting = false;
  #failedAttempts = 0;

  constructor(sender: ConfirmingSender, options: ConfirmationOptions) {
    this.#sender = sender;
    this.#options = options;
  }

  /** Whether no commit is scheduled or under way. */
  get isIdle(): boolean {
    return this.#isIdle;
  }

  /** Schedules the removal of a call. */
  add(call: Answered): void {
    this.#over.push(call);
    this.#isUrgent ||= call.error !== undefined || !this.#mayLinger(call.entry);
    if (this.#isIdle) this.#schedule();
    else if (this.#isUrgent) this.#stopWaiting();
  }

  /** Has a handler's commit remove the calls that linger. If it fails, they go on waiting. */
  addTo(draft: Pick<Draft, "writer" | "confirmSent">): void {
    if (!this.#isWaiting) return;
    const entries: OutboxEntry[] = [];
    // Only the calls of this term are sure not to come back once the committed outbox lacks them.
    while (this.#over[this.#carriedCount]?.entry.writer === draft.writer)
      entries.push(this.#over[this.#carriedCount++]!.entry);
    draft.confirmSent(entries);
  }

  /** Settles the calls that handlers' commits have removed. Call it when `pending` has changed. */
  review(): void {
    const sender = this.#sender;
    while (this.#carriedCount > 0 && !sender.pending.has(this.#over[0]!.entry)) {
      this.#carriedCount -= 1;
      this.#hasMoved = true;
      this.#options.port.settled(sender, this.#over.shift()!);
    }
  }

  /** Makes the commit that was held back, unless handlers keep doing its work. Returns whether it still waits. */
  periodEnded(): boolean {
    if (!this.#hasMoved) this.#stopWaiting();
    this.#hasMoved = false;
    return this.#isWaiting;
  }

  #stopWaiting(): void {
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.#options.platform.timers.defer(() => this.#commit());
  }

  #mayLinger(entry: OutboxEntry): boolean {
    const { pending, bytes } = this.#sender;
    const hasRoom = pending.count <= lingeringMax.count && bytes <= lingeringMax.bytes;
    return hasRoom && this.#options.port.mayLinger(entry);
  }

  #schedule(): void {
    const { timers, random } = this.#options.platform;
    const commit = (): void => this.#commit();
    this.#isIdle = false;
    if (this.#failedAttempts > 0)
      timers.after(retryDelayMs(this.#failedAttempts, unconfirmed, random), commit);
    else if (!this.#isUrgent && this.#options.pace.holdsBack(this)) this.#isWaiting = true;
    else timers.defer(commit);
  }

  #commit(): void {
    const sender = this.#sender;
    if (sender.isDropped) return;
    assert(!this.#isIdle && !this.#isWaiting, "a sender has one removal under way at a time");
    const { port } = this.#options;
    const over = this.#over;
    this.#over = [];
    this.#carriedCount = 0;
    this.#isUrgent = false;
    if (over.length === 0) return this.#goOn();
    port.confirm(sender, over, (isHeld) => {
      // If this node leads the sender again, its calls may already be in flight once more.
      if (sender.isDropped) return;
      if (isHeld === undefined) {
        this.#failedAttempts += 1;
        this.#over = [...over.filter(({ entry }) => sender.pending.has(entry)), ...this.#over];
      } else this.#failedAttempts = 0;
      if (isHeld === true) for (const call of over) port.settled(sender, call);
      this.#goOn();
    });
  }

  #goOn(): void {
    this.#isIdle = true;
    if (this.#over.length > 0) this.#schedule();
    else if (this.#sender.pending.count === 0) this.#options.onEmpty(this.#sender);
  }
}
