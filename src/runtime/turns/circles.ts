/**
 * Finds and ends deadlocks among plain handlers, by chasing edges (Chandy, Misra, Haas 1983).
 *
 * While nested calls wait for a key whose holder awaits calls of its own, the key sends a *probe* along
 * those calls. Where one waits for another key, the probe goes on to that key's holder. If it comes
 * back, the calls form a circle, and the youngest is aborted as the probe returns. If a node cannot
 * answer, the key falls back to wait–die: it aborts the waiting calls that are younger than its holder.
 *
 * A probe stops at a key that only locks hold, because no wait for those lasts (`key-locks.ts`).
 */
import type { EntityName } from "../../model/ids.ts";
import type { Timer, Timers } from "../../platform/platform.ts";
import { isYounger, type Age } from "./age.ts";
import type { EntityQueue } from "./entity-queue.ts";
import type { Finding, Probe } from "./ports.ts";
import type { Turn } from "./turn.ts";

/** The wait before a key's first probe. It doubles up to `max` for as long as nothing changes. */
const waitMs = { first: 5, max: 320 } as const;
/** A probe gives up after this many waits in a row, because each of their keys sends one too. */
const depthMax = 256;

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

export class Circles {
  readonly #host: Host;
  readonly #watches = new WeakMap<EntityQueue, Watch>();
  /** For each holder, the last round in which the probe of each key has passed it. */
  readonly #passed = new WeakMap<Turn, Map<EntityName, number>>();
  #round = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Is told that a nested call has begun to wait in a queue, or that its holder has begun to call. */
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
    const probe = { origin: queue.name, round: ++this.#round, depth: 0, youngest: null };
    this.#passedBy(holder).set(probe.origin, probe.round);
    if ((await this.follow(holder, probe)) !== "unknown" || queue.running !== holder) return;
    for (const turn of queue.takeYounger(holder)) this.#host.refuse(turn, "unknown");
  }

  /** Passes a probe on to all that a turn waits for. */
  async follow(turn: Turn, probe: Probe): Promise<Finding> {
    if (turn.successor !== undefined) return this.follow(turn.successor, probe);
    if (turn.isQueued && turn.isNested) return this.#followWait(turn, probe);
    if (turn.isRevoked) return null;
    return firstFinding([
      ...turn.awaitedKeys.map((name) => this.followHolder(name, probe)),
      ...turn.openCalls.map((call) => call.follow?.(probe) ?? null),
    ]);
  }

  async #followWait(turn: Turn, probe: Probe): Promise<Finding> {
    const { ageTime, ageId } = turn;
    const isOlder = probe.youngest !== null && isYounger(probe.youngest, turn);
    const further = isOlder ? probe : { ...probe, youngest: { ageTime, ageId } };
    const finding = await this.followHolder(turn.queueName, further);
    if (!isCircle(finding) || isYounger(finding, turn)) return finding;
    // If the call has got its key meanwhile, the circle is gone.
    if (turn.isQueued) this.#host.refuse(turn, "circle");
    return null;
  }

  /** Passes a probe on to the turn that holds a key, unless it has been there. */
  async followHolder(name: EntityName, probe: Probe): Promise<Finding> {
    const holder = this.#host.queueOf(name)?.running;
    if (holder === undefined) return null;
    const { origin, round, depth, youngest } = probe;
    const passed = this.#passedBy(holder);
    const hasPassed = passed.get(origin) === round;
    if (name === origin) return hasPassed ? youngest : null;
    if (hasPassed) return null;
    if (depth === depthMax) return "unknown";
    passed.set(origin, round);
    return this.follow(holder, { ...probe, depth: depth + 1 });
  }

  #passedBy(holder: Turn): Map<EntityName, number> {
    let passed = this.#passed.get(holder);
    if (passed === undefined) this.#passed.set(holder, (passed = new Map<EntityName, number>()));
    return passed;
  }
}

function mayDeadlock({ hasNested, running }: EntityQueue): boolean {
  return hasNested && running?.isAsking === true;
}

function isCircle(finding: Finding): finding is Age {
  return finding !== null && finding !== "unknown";
}

/** Combines what a probe has found on several ways. The next probe finds any further circle. */
export async function firstFinding(
  ways: readonly (Finding | Promise<Finding>)[],
): Promise<Finding> {
  const findings = await Promise.all(ways.map(async (way) => way));
  return findings.find(isCircle) ?? (findings.includes("unknown") ? "unknown" : null);
}
