/**
 * Refuses to run the calls that have blocked a node's event loop, and keeps their records the same
 * on all nodes. Each node forwards the records that are new to it, and sends its whole table over
 * every new link.
 */
import { connectorKindOf } from "../../definition/connector.ts";
import { isLive } from "../../membership/member.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName, type NodeId, type PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { CodeSite } from "../../runtime/registry/user-code.ts";
import { newJob } from "../../runtime/scheduler/scheduler.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { nameOf } from "./code-run.ts";
import { fingerprintOf } from "./fingerprint.ts";
import {
  causeOf,
  encodeNews,
  isStrike,
  isWide,
  parseNews,
  QuarantineTable,
  strikeBefore,
  strikeFor,
  strikeIdOf,
  type CallName,
  type QuarantineNews,
  type StallRecord,
} from "./quarantine-table.ts";
import { quarantineOperation } from "./warning.ts";

const retryMs = 250;
const tellTimeoutMs = 2_000;
/**
 * How long a restarted node gets to recover its replicas before the call that blocked it may run
 * again, and perhaps block another node.
 */
const rejoinMs = 5_000;
/**
 * The handlers of a source connector that run its `route`, and are therefore quarantined together.
 */
const routingHandlers = ["start", "read"];

/**
 * The file that stores the quarantine. Access is synchronous, because it is also written while the
 * event loop is blocked. Both methods may throw.
 */
export interface QuarantineFile {
  /** Returns the file's text, or `undefined` if it does not exist. */
  read(): string | undefined;
  write(text: string): void;
}

export class Quarantine {
  readonly #runtime: Runtime;
  readonly #table = new QuarantineTable();
  /** The stall records whose calls are currently quarantined on this node. */
  #active: readonly StallRecord[] = [];
  /**
   * The stall records that forecast a crash, because code that this node also runs seems to be
   * leaking memory. They are listed whether or not their calls are quarantined yet.
   */
  #forecasts: readonly StallRecord[] = [];
  /**
   * The ids of the stall records whose blocking call has lost its work, because another node took
   * over from the blocked one.
   */
  readonly #lost = new Set<string>();
  readonly #pauseEnd = newJob(() => this.#update());
  #file: QuarantineFile | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** The stall records of the calls that are quarantined on this node, oldest first. */
  get calls(): readonly (StallRecord & { readonly isWide: boolean })[] {
    this.#checkForecasts();
    const now = this.#runtime.clusterNow();
    return this.#active.map((stall) => ({ ...stall, isWide: isWide(this.#active, stall, now) }));
  }

  /** Returns the error for a turn whose call is quarantined, or `undefined` if it may run. */
  refusal(turn: Turn): LatticeError | undefined {
    this.#checkForecasts();
    if (this.#active.length === 0) return undefined;
    const call = nameOf(turn);
    const routes =
      routingHandlers.includes(call.operation) &&
      connectorKindOf(turn.operation.function.definition) === "source";
    for (const operation of routes ? routingHandlers : [call.operation]) {
      const cause = causeOf(this.#active, { ...call, operation }, this.#runtime.clusterNow());
      if (cause === undefined) continue;
      const deadlineAt = isUnattended(turn.request) ? Infinity : turn.request.deadlineAt;
      const retryAfterMs = this.#retryAfterMs(deadlineAt, cause);
      return turnError(turn, "unavailable", explain(cause, call), { retryAfterMs });
    }
    return undefined;
  }

  /**
   * Returns the error for quarantined user code other than a turn, or `undefined` if it may run.
   */
  siteRefusal(site: CodeSite, deadlineAt = Infinity): LatticeError | undefined {
    this.#checkForecasts();
    if (this.#active.length === 0) return undefined;
    const call = nameOf(site);
    const cause = causeOf(this.#active, call, this.#runtime.clusterNow());
    if (cause === undefined) return undefined;
    const message = `${entityName(call.functionName, call.key)} ${call.operation}: ${explain(cause, call)}`;
    const retryAfterMs = this.#retryAfterMs(deadlineAt, cause);
    return new LatticeError("unavailable", message, { retryAfterMs });
  }

  /**
   * Merges the quarantine records sent by another node or its watchdog.
   * @throws LatticeError `invalid_argument` if they are malformed
   */
  heard(json: unknown): void {
    const news = parseNews(json);
    if (news === undefined)
      throw new LatticeError("invalid_argument", "the quarantine report is malformed");
    // A blocked node repeats its warning every second.
    for (const { id, node } of this.#active) {
      const member = this.#runtime.cluster.members.get(node);
      if (member !== undefined && !isLive(member)) this.#lost.add(id);
    }
    void this.#take(news);
    if (news.stalls.some((stall) => this.#wasCutShort(stall))) {
      this.#runtime.scheduler.after(rejoinMs, () => this.pardon());
    }
  }

  /**
   * Notes that this node has taken over a partition, so the partition's calls that blocked the
   * previous primary have lost their work.
   */
  tookOver(partition: PartitionId): void {
    for (const { id, functionName, key } of this.#active) {
      const name = entityName(functionName, key);
      if (this.#runtime.partitions.partitionOf(name) === partition) this.#lost.add(id);
    }
  }

  /**
   * Releases from quarantine, for one more try, the calls that were interrupted when this node was
   * killed or lost power.
   */
  pardon(): void {
    const { stalls } = this.#table;
    const runs = stalls.filter((run) => this.#wasCutShort(run) && !strikeBefore(stalls, run));
    void this.#take({ stalls: this.#strikesFor(runs), ended: runs.map(({ id }) => id) });
  }

  linkedTo(node: NodeId): void {
    void this.#tell([node], this.#table.all);
  }

  add(stall: StallRecord): Promise<void> {
    return this.#take({ stalls: [stall], ended: [] });
  }

  /** Ends stall records, and resolves once the linked nodes have answered or timed out. */
  end(ids: readonly string[]): Promise<void> {
    return this.#take({ stalls: [], ended: ids });
  }

  /**
   * Releases the calls of a function or key from quarantine.
   * @param target `function` or `function/key`
   * @returns how many calls may run again
   * @throws LatticeError `not_found` if none is quarantined
   */
  async release(target: string): Promise<number> {
    const released = this.#table.stalls.filter(
      ({ functionName, key }) =>
        target === functionName || target === entityName(functionName, key),
    );
    const count = released.filter((stall) => this.#isInForce(stall)).length;
    if (count === 0) {
      const what = `no call of '${target.slice(0, 128)}' is quarantined`;
      throw new LatticeError("not_found", `${what}; latticework status lists those that are`);
    }
    await this.#forgive(released);
    return count;
  }

  /**
   * Releases the calls that are still quarantined after a code reload. Their function's source is
   * unchanged, but the fix may be in code that it calls. Records about replaced code stay, for the
   * nodes that have yet to reload.
   * @param releasedAt when the code was deployed. Later records stay, so that a node does not end a
   *   quarantine merely by starting and fetching the current release.
   */
  reloaded(releasedAt = Infinity): void {
    this.#update();
    void this.#forgive(this.#active.filter(({ at }) => at < releasedAt));
  }

  /**
   * Writes the quarantine table to its file.
   * @param news further records to write, which the watchdog has created but which are not in the
   *   table yet
   */
  store(news: QuarantineNews = { stalls: [], ended: [] }): void {
    const { logger } = this.#runtime.platform;
    if (this.#file === undefined) return;
    const table = new QuarantineTable();
    table.merge(this.#table.all);
    table.merge(news);
    try {
      this.#file.write(encodeNews(table.all));
    } catch (error) {
      logger.warn("the quarantine cannot be written to the data folder", { error });
    }
  }

  /** Loads the quarantine from a file, and saves every later change to it. */
  keepIn(file: QuarantineFile): void {
    const { logger } = this.#runtime.platform;
    this.#file = file;
    try {
      const text = file.read();
      if (text === undefined) return;
      const news = parseNews(text);
      if (news === undefined) throw new Error("the file is damaged");
      this.#table.merge(news);
      this.#select();
    } catch (error) {
      logger.warn("the quarantine in the data folder cannot be read, and is ignored", { error });
    }
  }

  /**
   * Ends stall records without a penalty, so that no node counts these stalls toward a later
   * quarantine of the same calls.
   */
  #forgive(stalls: readonly StallRecord[]): Promise<void> {
    return this.end(stalls.flatMap((stall) => [stall.id, strikeIdOf(stall)]));
  }

  #wasCutShort({ node, boot, isTentative }: StallRecord): boolean {
    return isTentative === true && node === this.#runtime.self && boot !== this.#runtime.boot;
  }

  #strikesFor(runs: readonly StallRecord[]): readonly StallRecord[] {
    return runs.map((run) => strikeFor(this.#table.stalls, run, this.#runtime.clusterNow()));
  }

  async #take(news: QuarantineNews): Promise<void> {
    const { stalls, ended, removed } = this.#table.merge(news);
    if (stalls.length + ended.length === 0) return;
    const lost = removed.filter(
      (run) =>
        this.#lost.has(run.id) &&
        !isStrike(run) &&
        run.survivesTakeover !== true &&
        run.isForecast !== true,
    );
    const strikes = this.#table.merge({ stalls: this.#strikesFor(lost), ended: [] }).stalls;
    const told = this.#tell(this.#runtime.requests.peers, {
      stalls: [...stalls, ...strikes],
      ended,
    });
    this.store();
    this.#update();
    await told;
  }

  /**
   * Acts on forecasts, a node's warnings that a call seems to be exhausting its memory. The call is
   * quarantined while that node is gone, and may run again if it is back.
   */
  #checkForecasts(): void {
    for (const stall of this.#forecasts) {
      if (this.#isDormant(stall) === this.#active.includes(stall)) this.#update();
    }
  }

  #isDormant({ isForecast, node, boot }: StallRecord): boolean {
    if (isForecast !== true) return false;
    const { cluster, requests } = this.#runtime;
    const member = cluster.members.get(node);
    return member?.boot === boot && isLive(member) && requests.peers.includes(node);
  }

  /** Recomputes which calls are quarantined, and announces the changes. */
  #update(): void {
    const before = this.#active;
    this.#select();
    const ended = without(before, this.#active);
    for (const stall of ended) {
      this.#lost.delete(stall.id);
      this.#announce("quarantine.ended", stall);
    }
    for (const stall of without(this.#active, before)) this.#announce("quarantine.began", stall);
    if (ended.length > 0) for (const resume of this.#runtime.registry.userCode.onRelease) resume();
  }

  /**
   * Selects the quarantine records that apply to this node. Records of stalls in this very process
   * are ignored: if this method runs, the process is no longer blocked.
   */
  #select(): void {
    const { registry, scheduler, self, boot } = this.#runtime;
    const relevant = this.#table.stalls.filter(
      (stall) =>
        (isStrike(stall) || stall.node !== self || stall.boot !== boot) &&
        this.#isInForce(stall) &&
        registry.has(stall.functionName) &&
        fingerprintOf(registry, stall) === stall.code,
    );
    this.#forecasts = relevant.filter(({ isForecast }) => isForecast === true);
    this.#active = relevant.filter((stall) => !this.#isDormant(stall));
    const nextAt = Math.min(...this.#active.map(({ pausedUntil = Infinity }) => pausedUntil));
    if (nextAt < Infinity) scheduler.at(nextAt, this.#pauseEnd);
  }

  #isInForce({ pausedUntil = Infinity }: StallRecord): boolean {
    return this.#runtime.clusterNow() < pausedUntil;
  }

  /**
   * Sends quarantine records to nodes, and ignores failures. A node that misses them gets them from
   * another node, or when it next links.
   */
  async #tell(nodes: readonly NodeId[], news: QuarantineNews): Promise<void> {
    if (news.stalls.length + news.ended.length === 0) return;
    const { requests } = this.#runtime;
    const input = encodeNews(news);
    await requests.askAll(quarantineOperation, input, { nodes, timeoutMs: tellTimeoutMs });
  }

  #announce(type: "quarantine.began" | "quarantine.ended", stall: StallRecord): void {
    const { node, functionName, key, operation } = stall;
    const fields = { node, entity: entityName(functionName, key), operation };
    this.#runtime.platform.logger.warn(type, { function: functionName, ...fields });
    this.#runtime.events.tell({ type, ...fields });
  }

  /**
   * Returns the retry delay for a quarantined call. The delay is short for sends and timers, or if
   * the run that caused the quarantine may still finish. Otherwise it is all the time left to the
   * deadline, so that the caller gives up now with the quarantine error instead of timing out.
   */
  #retryAfterMs(deadlineAt: number, cause: StallRecord): number {
    if (deadlineAt === Infinity) return retryMs;
    const leftMs = Math.ceil(deadlineAt - this.#runtime.platform.clock.now());
    const mayEnd = this.#runtime.clusterNow() < cause.overdueAt;
    return mayEnd && leftMs > 2 * retryMs ? retryMs : Math.max(leftMs, retryMs);
  }
}

function without(stalls: readonly StallRecord[], others: readonly StallRecord[]): StallRecord[] {
  return stalls.filter(({ id }) => !others.some((other) => other.id === id));
}

function explain(cause: StallRecord, { functionName, key }: CallName): string {
  const target = cause.key === key ? entityName(functionName, key) : functionName;
  const release = `or run: latticework release ${target}`;
  if (isStrike(cause)) {
    const why = "it keeps blocking its node until another takes over";
    return `quarantined for a while, because ${why}; use ctx.compute for long work, ${release}`;
  }
  const harm = cause.hasExited === true ? "ended the process" : "blocked the event loop";
  const victim = cause.key === key ? cause.node : "nodes with several other keys";
  return `quarantined, because it ${harm} of ${victim}; deploy a fix, ${release}`;
}
