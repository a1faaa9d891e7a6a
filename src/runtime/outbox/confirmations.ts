/**
 * Removes answered calls from their sender's outbox. A sender has one such commit under way at a
 * time, which covers all answers so far and is retried until it is known to have succeeded.
 */
import type { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { SendSet } from "../../state/envelope/send-set.ts";
import { retryDelayMs } from "./redelivery.ts";

/** An entity with an outbox. */
export interface SendingEntity {
  readonly name: EntityName;
  readonly partition: PartitionId;
}

export interface ConfirmingSender extends SendingEntity {
  /** The calls in the entity's committed outbox. */
  readonly pending: SendSet;
  /** Whether this node has stopped delivering for the entity. */
  isDropped: boolean;
}

export interface RefusedSend {
  readonly entry: OutboxEntry;
  readonly error: LatticeError;
}

export interface ConfirmationPort {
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
  /** Called when a sender has nothing left to deliver or to confirm. */
  readonly onEmpty: (sender: ConfirmingSender) => void;
}

/** The retry delay after a failed attempt to remove delivered calls from an outbox. */
const unconfirmed = { retryAfterMs: 50 };

export class Confirmations {
  readonly #sender: ConfirmingSender;
  readonly #options: ConfirmationOptions;
  /** The answered calls that the next commit removes. */
  #over: OutboxEntry[] = [];
  #refused: RefusedSend[] = [];
  #isIdle = true;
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
    if (this.#isIdle) this.#schedule();
  }

  #schedule(): void {
    const { timers, random } = this.#options.platform;
    const commit = (): void => this.#commit();
    this.#isIdle = false;
    if (this.#failedAttempts === 0) timers.defer(commit);
    else timers.after(retryDelayMs(this.#failedAttempts, unconfirmed, random), commit);
  }

  #commit(): void {
    const sender = this.#sender;
    if (sender.isDropped) return;
    const { port, onEmpty } = this.#options;
    const over = this.#over;
    const refused = this.#refused;
    this.#over = [];
    this.#refused = [];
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
