/**
 * Finds and ends the deadlocks of plain handlers, by chasing edges (Chandy, Misra, Haas 1983).
 *
 * In a cycle, the youngest chain holds a key that an older one waits for. Such a key sends a *probe*
 * along its holder's open calls. Where one waits for another key, the probe goes on to that key's holder,
 * unless the waiting call is younger still: so a long line of waits costs few steps. If the probe comes
 * back, or meets a node that cannot answer, the youngest chain's waiting call is aborted.
 *
 * Where locks hold a key, the probe goes on to the roots of their transactions. Such a key sends no probe
 * itself, because a younger transaction gives way at once (`key-locks.ts`).
 */
import type { EntityName } from "../../model/ids.ts";
import type { Timer, Timers } from "../../platform/platform.ts";
import { isYounger, type Age } from "./age.ts";
import type { EntityQueue } from "./entity-queue.ts";
import type { Finding, Probe } from "./ports.ts";
import type { Lock } from "./transaction-part.ts";
import type { Turn } from "./turn.ts";

/** The wait before a key's first probe. It doubles up to `max` for as long as nothing changes. */
const waitMs = { first: 5, max: 320 } as const;

/** What the probes need from `Turns`. */
interface Host {
  readonly timers: Pick<Timers, "after">;
  queueOf(name: EntityName): EntityQueue | undefined;
  /** Aborts a waiting nested call. */
  refuse(turn: Turn, why: "circle" | "unknown"): void;
}

/** The probing of one key. */
interface Watch {
  /** The wait before the current or the next probe. */
  waitMs: number;
  /** The timer of the next probe. There is none while a probe is under way. */
  timer: Timer | undefined;
}

export class DeadlockDetector {
  readonly #host: Host;
  readonly #watches = new WeakMap<EntityQueue, Watch>();
  /** For each holder, the last round in which the probe of each key has passed it. */
  readonly #passed = new WeakMap<Turn, Map<EntityName, number>>();
  #round = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Is told that a nested call or a lock has begun to wait for a key, or that its holder has begun to call. */
  watch(queue: EntityQueue): void {
    if (!mayDeadlock(queue)) return;
    const watch = this.#watches.get(queue);
    if (watch === undefined) return this.#arm(queue, waitMs.first);
    if (watch.timer === undefined) watch.waitMs = 0;
    else if (watch.waitMs > waitMs.first) {
      watch.timer.cancel();
      this.#arm(queue, waitMs.first);
    }
  }

  #arm(queue: EntityQueue, delayMs: number): void {
    const holder = queue.running!;
    const watch: Watch = {
      waitMs: delayMs,
      timer: this.#host.timers.after(delayMs, () => {
        watch.timer = undefined;
        void this.#look(queue, holder, watch);
      }),
    };
    this.#watches.set(queue, watch);
  }

  async #look(queue: EntityQueue, holder: Turn, watch: Watch): Promise<void> {
    if (queue.running === holder && mayDeadlock(queue)) await this.#probe(queue, holder);
    const nextMs = queue.running === holder ? 2 * watch.waitMs : 0;
    if (mayDeadlock(queue)) this.#arm(queue, Math.min(waitMs.max, Math.max(waitMs.first, nextMs)));
    else this.#watches.delete(queue);
  }

  async #probe(queue: EntityQueue, holder: Turn): Promise<void> {
    const waiting = [queue.oldestNested, oldestLock(queue)];
    if (waiting.every((age) => age === undefined || isYounger(age, holder))) return;
    const { ageTime, ageId } = holder;
    const probe = { origin: queue.name, round: ++this.#round, age: { ageTime, ageId } };
    this.#passedBy(holder).set(probe.origin, probe.round);
    await this.follow(holder, probe);
  }

  /** Passes a probe on to all that a turn waits for. */
  async follow(turn: Turn, probe: Probe): Promise<Finding> {
    if (turn.successor !== undefined) return this.follow(turn.successor, probe);
    if (turn.isQueued && turn.isNested) return this.#followWait(turn, probe);
    if (turn.isRevoked) return null;
    return firstFinding([
      ...turn.awaitedLocks.map((lock) => this.followLock(lock, probe)),
      ...turn.openCalls.map((call) => call.follow?.(probe) ?? null),
    ]);
  }

  async #followWait(turn: Turn, probe: Probe): Promise<Finding> {
    if (isYounger(turn, probe.age)) return null;
    const finding = await this.followHolder(turn.queueName, probe);
    if (finding === null || isYounger(probe.age, turn)) return finding;
    // If the call has got its key meanwhile, the cycle is gone.
    if (turn.isQueued) this.#host.refuse(turn, finding);
    return null;
  }

  /** Passes a probe on to the holders of a key, if a lock waits for them. */
  async followLock(lock: Lock, probe: Probe): Promise<Finding> {
    const { owner } = lock;
    if (owner === undefined || !isWaiting(lock) || isYounger(owner.rank, probe.age)) return null;
    const finding = await this.followHolder(lock.address.name, probe);
    if (finding === null || isYounger(probe.age, owner.rank)) return finding;
    if (isWaiting(lock)) owner.giveWay("die");
    return null;
  }

  /** Passes a probe on to the turn or the transactions that hold a key. */
  async followHolder(name: EntityName, probe: Probe): Promise<Finding> {
    // A long line on one node must not fill the stack.
    await Promise.resolve();
    const queue = this.#host.queueOf(name);
    const holder = queue?.running;
    if (name === probe.origin)
      return holder && this.#passedBy(holder).get(name) === probe.round ? "circle" : null;
    if (holder !== undefined) return this.followOnce(holder, probe);
    const owners = queue?.locks?.held.flatMap(({ owner }) => owner ?? []) ?? [];
    const older = owners.filter(({ rank }) => !isYounger(rank, probe.age));
    return firstFinding(older.map((owner) => owner.follow(probe)));
  }

  /** Passes a probe on to all that the holder of some key waits for, unless it has been there. */
  followOnce(holder: Turn, probe: Probe): Finding | Promise<Finding> {
    const passed = this.#passedBy(holder);
    if (passed.get(probe.origin) === probe.round) return null;
    passed.set(probe.origin, probe.round);
    return this.follow(holder, probe);
  }

  #passedBy(holder: Turn): Map<EntityName, number> {
    let passed = this.#passed.get(holder);
    if (passed === undefined) this.#passed.set(holder, (passed = new Map<EntityName, number>()));
    return passed;
  }
}

function mayDeadlock(queue: EntityQueue): boolean {
  if (queue.running?.isAsking !== true) return false;
  return queue.hasNested || oldestLock(queue) !== undefined;
}

/** The age of the oldest chain that waits for a lock on a key. */
function oldestLock({ locks }: EntityQueue): Age | undefined {
  return locks?.wanted[0]?.owner!.rank;
}

function isWaiting({ mode, wanted }: Lock): boolean {
  return mode !== wanted && mode !== "exclusive";
}

/** Combines what a probe has found on several ways. The next probe finds any further cycle. */
export async function firstFinding(
  ways: readonly (Finding | Promise<Finding>)[],
): Promise<Finding> {
  const findings = await Promise.all(ways.map(async (way) => way));
  return findings.includes("circle") ? "circle" : (findings.find((one) => one !== null) ?? null);
}
