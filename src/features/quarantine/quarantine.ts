/**
 * Holds back the calls that have blocked a node, and keeps that knowledge the same on all nodes: each
 * passes on what is new to it, and tells everything to a node that it links to.
 */
import { LatticeError } from "../../model/error.ts";
import { entityName, type NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { fingerprintOf } from "./fingerprint.ts";
import {
  causeOf,
  isWide,
  parseNews,
  QuarantineTable,
  type QuarantineNews,
  type StallRecord,
} from "./quarantine-table.ts";
import { quarantineOperation } from "./warning.ts";

const retryMs = 250;
const tellTimeoutMs = 2_000;

/** Synchronous, because it is also written while the event loop is blocked. Both may throw. */
export interface QuarantineFile {
  /** `undefined` if there is none. */
  read(): string | undefined;
  write(text: string): void;
}

export class Quarantine {
  readonly #runtime: Runtime;
  readonly #table = new QuarantineTable();
  /** The records that are about the code of this node. */
  #active: readonly StallRecord[] = [];
  #file: QuarantineFile | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Those that this node holds back, oldest first. */
  get calls(): readonly (StallRecord & { readonly isWide: boolean })[] {
    const now = this.#runtime.clusterNow();
    return this.#active.map((stall) => ({ ...stall, isWide: isWide(this.#active, stall, now) }));
  }

  /** Why a turn must not run, if so. */
  refusal(turn: Turn): LatticeError | undefined {
    if (this.#active.length === 0) return undefined;
    const { functionName, key } = turn.request.address;
    const call = { functionName, key, operation: turn.operation.name };
    const cause = causeOf(this.#active, call, this.#runtime.clusterNow());
    if (cause === undefined) return undefined;
    const [why, target] =
      cause.key === key
        ? [`it blocked the event loop of ${cause.node}`, turn.name]
        : ["it blocked the event loops of nodes with several other keys", functionName];
    const advice = `deploy a fix, or run: latticework release ${target}`;
    return turnError(turn, "unavailable", `quarantined, because ${why}; ${advice}`, {
      retryAfterMs: this.#retryAfterMs(turn, cause),
    });
  }

  /** Another node, or its watchdog, tells what it knows. @throws LatticeError `invalid_argument` */
  heard(json: unknown): void {
    const news = parseNews(json);
    if (news === undefined) throw new LatticeError("invalid_argument", "this is no quarantine");
    void this.#take(news);
  }

  linkedTo(node: NodeId): void {
    void this.#tell([node], this.#table.all);
  }

  /** Resolves when the linked nodes know. */
  end(ids: readonly string[]): Promise<void> {
    return this.#take({ stalls: [], ended: ids });
  }

  /**
   * @param target `function` or `function/key`
   * @returns how many calls may run again
   * @throws LatticeError `not_found` if it has none in quarantine
   */
  async release(target: string): Promise<number> {
    const released = this.#table.stalls.filter(
      ({ functionName, key }) =>
        target === functionName || target === entityName(functionName, key),
    );
    if (released.length === 0) {
      const what = `no call of '${target.slice(0, 128)}' is quarantined`;
      throw new LatticeError("not_found", `${what}; latticework status lists those that are`);
    }
    await this.end(released.map(({ id }) => id));
    return released.length;
  }

  /**
   * The fix may be in code that the fingerprint does not cover, so what would still be held back is
   * released. The other records stay for the nodes that have yet to reload.
   */
  reloaded(): void {
    this.#select();
    void this.end(this.#active.map(({ id }) => id));
  }

  /** Writes the file, with what the watchdog knows beyond the table. */
  store(news: QuarantineNews = { stalls: [], ended: [] }): void {
    const { logger } = this.#runtime.platform;
    if (this.#file === undefined) return;
    const table = new QuarantineTable();
    table.merge(this.#table.all);
    table.merge(news);
    try {
      this.#file.write(JSON.stringify(table.all));
    } catch (error) {
      logger.warn("the quarantine cannot be written to the data folder", { error });
    }
  }

  /** Takes what the file holds, and writes every change to it. */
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

  async #take(news: QuarantineNews): Promise<void> {
    const { stalls, ended, removed } = this.#table.merge(news);
    if (stalls.length + ended.length === 0) return;
    const before = this.#active;
    this.#select();
    const told = this.#tell(this.#runtime.requests.peers, { stalls, ended });
    this.store();
    for (const stall of removed) {
      if (before.includes(stall)) this.#announce("quarantine.ended", stall);
    }
    for (const stall of stalls) {
      if (this.#active.includes(stall)) this.#announce("quarantine.began", stall);
    }
    await told;
  }

  /** A process that gets here is not blocked, whatever it still hears about itself. */
  #select(): void {
    const { registry, self, boot } = this.#runtime;
    this.#active = this.#table.stalls.filter(
      (stall) =>
        (stall.node !== self || stall.boot !== boot) &&
        registry.has(stall.functionName) &&
        fingerprintOf(registry.find(stall.functionName)) === stall.code,
    );
  }

  /** A node that misses it hears it from another, or with its next link. */
  async #tell(nodes: readonly NodeId[], news: QuarantineNews): Promise<void> {
    if (news.stalls.length + news.ended.length === 0) return;
    const request = {
      ...{ operation: quarantineOperation, functionName: "", input: JSON.stringify(news) },
      ...{ timeoutMs: tellTimeoutMs, isWanted: () => true },
    };
    await Promise.allSettled(nodes.map((node) => this.#runtime.requests.ask(node, request)));
  }

  #announce(type: "quarantine.began" | "quarantine.ended", stall: StallRecord): void {
    const { node, functionName, key, operation } = stall;
    const fields = { node, entity: entityName(functionName, key), operation };
    this.#runtime.platform.logger.warn(type, fields);
    this.#runtime.events.tell({ type, ...fields });
  }

  /**
   * Sends and timers wait. So does a caller while the blocking run may still end. Otherwise the pause
   * exceeds the caller's time, so that it fails now, with this error and not with a timeout.
   */
  #retryAfterMs({ request }: Turn, cause: StallRecord): number {
    if (isUnattended(request) || request.deadlineAt === Infinity) return retryMs;
    const leftMs = Math.ceil(request.deadlineAt - this.#runtime.platform.clock.now());
    const mayEnd = this.#runtime.clusterNow() < cause.overdueAt;
    return mayEnd && leftMs > 2 * retryMs ? retryMs : Math.max(leftMs, retryMs);
  }
}
