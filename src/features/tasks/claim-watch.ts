/**
 * Finds out which claims on the tasks of a primary have lost their runs. It counts missed heartbeat
 * rounds rather than elapsed time, so a pause of this node does not make runs seem dead.
 */
import { isLive } from "../../membership/member.ts";
import type { Timer } from "../../platform/platform.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { heartbeatMs, nudgeOperation, requestTimeoutMs } from "./messages.ts";
import type { Runs } from "./runs.ts";
import type { Claim, StoredTask } from "./stored-task.ts";

const silentRoundsMax = 5;
/**
 * A task that blocks its node's event loop is quarantined. When the quarantine ends, the existing
 * run has this long to contact the primary before a new run replaces it.
 */
const comebackMs = 3_000;

interface Watched {
  readonly claim: Claim;
  silentCount: number;
  /**
   * The cluster time, in milliseconds, before which the task is not reassigned. This gives a run
   * that was quarantined for blocking its node time to resume.
   */
  keptUntil?: number;
}

/** `Key` is the driver's object for an entity. */
export class ClaimWatch<Key> {
  readonly #runtime: Runtime;
  readonly #runs: Runs;
  readonly #onLost: (key: Key) => void;
  /** The claims whose heartbeats are monitored, by entity and claim id. */
  readonly #watched = new Map<Key, ReadonlyMap<string, Watched>>();
  /** Ends the current round. It is set only while there are claims. */
  #round: Timer | undefined;

  constructor(runtime: Runtime, runs: Runs, onLost: (key: Key) => void) {
    this.#runtime = runtime;
    this.#runs = runs;
    this.#onLost = onLost;
  }

  /** Whether any run has missed a heartbeat. This scans all claims. */
  get isAnyUnheard(): boolean {
    return [...this.#watched.values()].some((claims) =>
      [...claims.values()].some(({ silentCount }) => silentCount > 1),
    );
  }

  has(key: Key, claim: string): boolean {
    return this.#watched.get(key)?.has(claim) === true;
  }

  /** Watches the claims on an entity's tasks, and notifies the runs that have lost theirs. */
  update(key: Key, tasks: readonly StoredTask[]): void {
    const before = this.#watched.get(key);
    const claims = new Map<string, Watched>();
    for (const task of tasks) {
      const claim = task.isEnding ? undefined : task.get("claim");
      if (claim)
        claims.set(claim.id, before?.get(claim.id) ?? this.#beginWatching(key, task, claim));
    }
    // If this is lost, the next heartbeat tells the run.
    for (const [id, { claim }] of before ?? []) if (!claims.has(id)) void this.#nudge(claim);
    if (claims.size === 0) return this.forget(key);
    this.#watched.set(key, claims);
    this.#round ??= this.#runtime.scheduler.after(heartbeatMs, this.#endRound);
  }

  forget(key: Key): void {
    this.#watched.delete(key);
    if (this.#watched.size > 0) return;
    this.#round?.cancel();
    this.#round = undefined;
  }

  heard(key: Key, claim: string): void {
    const watched = this.#watched.get(key)?.get(claim);
    if (watched !== undefined) watched.silentCount = 0;
  }

  /** Keeps the claim of a quarantined task from counting as lost for a while. */
  keep(key: Key, claim: string): void {
    this.#watched.get(key)!.get(claim)!.keptUntil = this.#runtime.clusterNow() + comebackMs;
  }

  isLost(key: Key, claim: string): boolean {
    return this.#isLost(this.#watched.get(key)!.get(claim)!);
  }

  /**
   * A former primary may have claimed a task with its start, and handed the partition over before
   * the run began, or have crashed. It is asked, so that the task need not wait for the silent rounds.
   */
  #beginWatching(key: Key, task: StoredTask, claim: Claim): Watched {
    const watched = { claim, silentCount: 0 };
    if (claim.node === this.#runtime.self || !task.hasUnusedClaim) return watched;
    void this.#nudge(claim).then((hasRun) => {
      if (hasRun) return;
      watched.silentCount = silentRoundsMax + 1;
      this.#onLost(key);
    });
    return watched;
  }

  /** Resolves with whether the claim's node has the run. A node that cannot be reached has none. */
  #nudge({ node, id }: Claim): Promise<boolean> {
    const { requests } = this.#runtime;
    return requests
      .ask(node, nudgeOperation, id, { timeoutMs: requestTimeoutMs })
      .catch(() => false);
  }

  readonly #endRound = (): void => {
    this.#round = this.#runtime.scheduler.after(heartbeatMs, this.#endRound);
    for (const [key, claims] of this.#watched) {
      for (const watched of claims.values()) {
        watched.silentCount += 1;
        if (this.#isLost(watched)) this.#onLost(key);
      }
    }
  };

  #isLost({ claim, silentCount, keptUntil = -Infinity }: Watched): boolean {
    const { self, cluster, clusterNow } = this.#runtime;
    if (clusterNow() < keptUntil) return false;
    if (claim.node === self) return !this.#runs.has(claim.id);
    const member = cluster.members.get(claim.node);
    const isGone =
      member !== undefined &&
      member.boot >= claim.boot &&
      (member.boot > claim.boot || !isLive(member));
    return isGone || silentCount > silentRoundsMax;
  }
}
