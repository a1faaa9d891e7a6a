/**
 * Tells the targets of outbox calls which calls are settled, so that they can stop deduplicating
 * them. A call is settled when a majority has removed it from the sender's outbox, and its last
 * attempt has ended. Until notified, a target remembers the last call of each sender, because a
 * later primary of the sender may repeat it at any time.
 *
 * One commit per notice would cost as much as the call itself, so notices are batched by target. A
 * batch is sent only once. If that fails, the target forgets the calls when they are old enough.
 */
import { WorkQueue } from "../scheduler/work-queue.ts";
import { endInput, endOperation, type EndedCalls } from "./end-operation.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Logger, Timers } from "../../platform/platform.ts";
import type { NodeCaller } from "../calls/node-caller.ts";

/**
 * A target is notified without delay once notices of this many senders wait for it. Waiting is
 * cheaper, because a sender's next notice replaces its last one.
 */
const settledMin = 4_096;
/** The most notices in one call, which bounds the size of its input and its commit. */
const noticesPerCallMax = 256;
/** An incomplete batch of notices is sent after one to two times this delay. */
const patienceMs = 10_000;
/** How many targets are notified at the same time, not counting those that have stalled. */
const underWayMax = 16;

export interface SettledSendsOptions {
  /** Runs an internal operation at an entity's primary. */
  readonly calls: Pick<NodeCaller, "change">;
  /** Timers that are cancelled when the node stops. */
  readonly timers: Pick<Timers, "after">;
  readonly logger: Logger;
  /**
   * The number of senders whose notices of finished calls make a full batch, which is sent to its
   * target immediately.
   * @default settledMin
   */
  readonly atOnce?: number | undefined;
}

/** A mutable `EndedCalls`, updated in place so that a busy sender creates no garbage. */
type Ended = { -readonly [P in keyof EndedCalls]: EndedCalls[P] };
type Senders = Map<string, Ended>;

export class SettledSends {
  readonly #options: SettledSendsOptions;
  readonly #atOnce: number;
  /**
   * The notices collected in the current period, by target. They wait one more period in `#patient`
   * before they are due. A newer notice of the same sender takes their place, so a target hears
   * nothing of a sender that keeps sending: the next call would renew its record anyway.
   */
  #waiting = new Map<EntityName, Senders>();
  #patient = new Map<EntityName, Senders>();
  readonly #due = new Map<EntityName, Senders>();
  /** The queue of targets whose notices are ready to be sent. */
  readonly #telling: WorkQueue<EntityName>;
  #isArmed = false;

  constructor(options: SettledSendsOptions) {
    this.#options = options;
    this.#atOnce = options.atOnce ?? settledMin;
    this.#telling = new WorkQueue(options.timers, underWayMax, (target, ended) => {
      void this.#end(target).then(ended);
    });
  }

  /** The number of notices that have not been sent yet, one per sender and target. */
  get waitingCount(): number {
    const maps = [this.#waiting, this.#patient, this.#due];
    return maps.flatMap((map) => [...map.values()]).reduce((sum, { size }) => sum + size, 0);
  }

  /**
   * Queues a notice that tells `target` which of a sender's calls are finished, so that it can stop
   * deduplicating them. Notices are sent in batches.
   */
  note(target: EntityName, ended: EndedCalls): void {
    const senders = this.#add(target, ended);
    if (senders.size < this.#atOnce) return;
    this.#waiting.delete(target);
    this.#makeDue(target, senders);
    this.#telling.run();
  }

  /** Lets a notice wait, and returns all that wait for its target. */
  #add(target: EntityName, ended: EndedCalls): Senders {
    let senders = this.#waiting.get(target);
    if (senders === undefined) this.#waiting.set(target, (senders = new Map<string, Ended>()));
    const before = senders.get(ended.caller);
    if (before === undefined) {
      senders.set(ended.caller, { ...ended });
      this.#patient.get(target)?.delete(ended.caller);
    } else {
      before.below = Math.max(before.below, ended.below);
      before.until = Math.max(before.until, ended.until);
    }
    this.#arm();
    return senders;
  }

  /** Sends all notices now. */
  flush(): void {
    this.#passTime();
    this.#passTime();
  }

  #passTime(): void {
    for (const [target, senders] of this.#patient) this.#makeDue(target, senders);
    this.#patient = this.#waiting;
    this.#waiting = new Map();
    if (this.#patient.size > 0) this.#arm();
    this.#telling.run();
  }

  #arm(): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#options.timers.after(patienceMs, () => {
      this.#isArmed = false;
      this.#passTime();
    });
  }

  #makeDue(target: EntityName, senders: Senders): void {
    if (senders.size === 0) return;
    const due = this.#due.get(target);
    if (due === undefined) {
      this.#due.set(target, senders);
      this.#telling.add(target, target);
    } else for (const [caller, ended] of senders) due.set(caller, ended);
  }

  async #end(target: EntityName): Promise<void> {
    const { calls, logger } = this.#options;
    const ended = [...this.#due.get(target)!.values()];
    this.#due.delete(target);
    try {
      for (let at = 0; at < ended.length; at += noticesPerCallMax) {
        const input = endInput(ended.slice(at, at + noticesPerCallMax));
        await calls.change(target, endOperation, input, { isProtected: false });
      }
    } catch (error) {
      logger.debug("could not tell a target which sends are over", { target, error });
    }
  }
}
