/**
 * Tells targets which sends are over. Until then a target remembers the last call of each sender,
 * because a later primary of the sender may repeat it at any time. A send is over when a majority
 * holds the sender's outbox without it, and its last attempt has ended.
 *
 * One commit each would cost as much as the call itself. So a target is told of many senders at
 * once, or after a while, in which the same sender has often sent again. It is tried only once: if
 * it fails, the target forgets the calls by their age.
 */
import { WorkQueue } from "../scheduler/work-queue.ts";
import { endInput, endOperation, type EndedCalls } from "./end-operation.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Logger, Timers } from "../../platform/platform.ts";
import type { NodeCaller } from "../calls/node-caller.ts";

/** Senders of which a target is told at once. */
const settledMin = 256;
/** Fewer wait for so long, up to twice as long by chance. */
const patienceMs = 10_000;
/** Targets that are told at once. */
const underWayMax = 16;

export interface SettledSendsOptions {
  /** Reaches an entity wherever it is led. */
  readonly calls: Pick<NodeCaller, "change">;
  /** Closed when the node stops. */
  readonly timers: Pick<Timers, "after">;
  readonly logger: Logger;
  /** @default settledMin */
  readonly atOnce?: number | undefined;
}

/** Changed in place: a sender that goes on sending makes no garbage. */
type Ended = { -readonly [P in keyof EndedCalls]: EndedCalls[P] };
type Senders = Map<string, Ended>;

export class SettledSends {
  readonly #options: SettledSendsOptions;
  readonly #atOnce: number;
  /** By target, the oldest first, in two generations. */
  #waiting = new Map<EntityName, Senders>();
  #patient = new Map<EntityName, Senders>();
  readonly #due = new Map<EntityName, Senders>();
  /** The targets in `#due`. */
  readonly #telling: WorkQueue<EntityName>;
  #isArmed = false;

  constructor(options: SettledSendsOptions) {
    this.#options = options;
    this.#atOnce = options.atOnce ?? settledMin;
    this.#telling = new WorkQueue(options.timers, underWayMax, (target) => void this.#end(target));
  }

  /** Senders that targets have not been told of yet. */
  get waitingCount(): number {
    const maps = [this.#waiting, this.#patient, this.#due];
    return maps.flatMap((map) => [...map.values()]).reduce((sum, { size }) => sum + size, 0);
  }

  /** These calls of a sender to `target` are over. */
  note(target: EntityName, ended: EndedCalls): void {
    const known = this.#waiting.get(target) ?? this.#patient.get(target);
    const senders: Senders = known ?? new Map<string, Ended>();
    const before = senders.get(ended.caller);
    if (before === undefined) senders.set(ended.caller, { ...ended });
    else {
      before.below = ended.below;
      before.until = ended.until;
    }
    if (known === undefined) this.#waiting.set(target, senders);
    if (senders.size >= this.#atOnce) this.#tell([target]);
    this.#arm();
  }

  #passTime(): void {
    this.#tell([...this.#patient.keys()]);
    this.#patient = this.#waiting;
    this.#waiting = new Map();
    if (this.#patient.size > 0) this.#arm();
  }

  #arm(): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#options.timers.after(patienceMs, () => {
      this.#isArmed = false;
      this.#passTime();
    });
  }

  #tell(targets: readonly EntityName[]): void {
    for (const target of targets) {
      const senders = this.#waiting.get(target) ?? this.#patient.get(target);
      this.#waiting.delete(target);
      this.#patient.delete(target);
      if (senders === undefined) continue;
      if (!this.#due.has(target)) this.#telling.add(target);
      this.#due.set(target, new Map([...(this.#due.get(target) ?? []), ...senders]));
    }
    this.#telling.run();
  }

  async #end(target: EntityName): Promise<void> {
    const { calls, logger } = this.#options;
    const ended = [...this.#due.get(target)!.values()];
    this.#due.delete(target);
    try {
      await calls.change(target, endOperation, endInput(ended), { isProtected: false });
    } catch (error) {
      logger.debug("could not tell a target which sends are over", { target, error });
    } finally {
      this.#telling.ended();
    }
  }
}
