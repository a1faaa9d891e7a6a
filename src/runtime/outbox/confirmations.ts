/**
 * Removes answered calls from their sender's outbox. A sender has one such commit under way at a
 * time, which covers all answers so far and is retried until it is known to have succeeded.
 */
import { assert } from "../../model/assert.ts";
import type { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId, WriterId } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";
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

export interface ConfirmationPort {
  /** Whether a call that took effect can stay in its outbox for a moment without harm. */
  mayLinger(entry: OutboxEntry): boolean;
  /**
   * Commits the removal of the finished calls in `over` from the sender's outbox. `refused` lists
   * those that their targets refused, which are kept for inspection. `done` gets the number of
   * replicas that hold the commit, or `undefined` if it is not known to have succeeded.
   */
  confirm(
    sender: SendingEntity,
    over: readonly OutboxEntry[],
    refused: readonly RefusedSend[],
    done: (copies: number | undefined) => void,
  ): void;
  /**
   * Called once the finished calls in `over` have been removed from the outbox, unless they may
   * have been redelivered in the meantime. `copies` is the number of replicas that hold the
   * removal.
   */
  settled(sender: SendingEntity, over: readonly OutboxEntry[], copies: number): void;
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
  #over: OutboxEntry[] = [];
  #refused: RefusedSend[] = [];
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

  /** Schedules the removal of a call that took effect, or that its target refused with `error`. */
  add(entry: OutboxEntry, error?: LatticeError): void {
    this.#over.push(entry);
    if (error !== undefined) this.#refused.push({ entry, error });
    this.#isUrgent ||= error !== undefined || !this.#mayLinger(entry);
    if (this.#isIdle) this.#schedule();
    else if (this.#isUrgent) this.stopWaiting();
  }

  /** Makes the commit that the node's pace has held back, if there is one. */
  stopWaiting(): void {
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
    const { port, onEmpty } = this.#options;
    const over = this.#over;
    const refused = this.#refused;
    this.#over = [];
    this.#refused = [];
    this.#isUrgent = false;
    port.confirm(sender, over, refused, (copies) => {
      // If this node leads the sender again, its calls may already be in flight once more.
      if (sender.isDropped) return;
      if (copies === undefined) {
        this.#failedAttempts += 1;
        this.#over = [...over.filter((entry) => sender.pending.has(entry)), ...this.#over];
        this.#refused = [...refused, ...this.#refused];
      } else {
        this.#failedAttempts = 0;
        port.settled(sender, over, copies);
      }
      this.#isIdle = true;
      if (this.#over.length > 0) this.#schedule();
      else if (sender.pending.count === 0) onEmpty(sender);
    });
  }
}
