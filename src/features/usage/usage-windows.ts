/**
 * Counts the resources that handlers and queries use, and reports them in time windows that end at
 * multiples of `everyMs`.
 */
import { connectorKindOf } from "../../definition/connector.ts";
import { isoTime } from "../../platform/iso-time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Charge } from "../../runtime/hooks.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import { resultBytesOf } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { StoredBytesScan } from "./stored-bytes.ts";
import { Tally, type Counters } from "./tally.ts";
import { UsageDelivery, type Receiver } from "./usage-delivery.ts";
import type { ReportedUsageEvent } from "./usage-event.ts";

export interface UsageSettings {
  readonly cluster: string;
  readonly everyMs: number;
  readonly receiver: Receiver;
}

/** A usage window is closed early when it reaches this many rows. */
const rowsMax = 50_000;
/**
 * While more than this many usage events await delivery, the current reporting window is extended
 * instead of closed. No usage is lost; it is only reported over a longer period.
 */
const backlogToWait = 10_000;
/**
 * The maximum number of rows in the usage totals that operators see. Further principals are summed
 * as "(others)".
 */
const totalRowsMax = 10_000;
const others = "(others)";
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

export class UsageWindows {
  readonly delivery: UsageDelivery;
  readonly #runtime: Runtime;
  readonly #settings: UsageSettings;
  readonly #totals = new Tally();
  readonly #startedAt: number;
  #open = new Tally();
  #openedAt: number;
  #windowCount = 0;
  #scan: StoredBytesScan | undefined;
  #stored: ReadonlyMap<string, number> = new Map();

  constructor(runtime: Runtime, settings: UsageSettings) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#startedAt = this.#openedAt = this.#now();
    this.delivery = new UsageDelivery(runtime.platform, settings.receiver);
  }

  /** The usage since the node started, with the stored bytes as of the end of the last window. */
  get totals(): readonly Counters[] {
    const all = new Tally();
    for (const row of [...this.#totals.rows, ...this.#open.rows]) addBounded(all, row);
    for (const [name, bytes] of this.#stored) all.of(name, "").storedBytes = bytes;
    return all.rows;
  }

  /** The stored bytes of each function at the end of the last window. */
  get stored(): ReadonlyMap<string, number> {
    return this.#stored;
  }

  /**
   * Reports storage usage for the downtime from `since` until this node started. Each UTC day gets
   * its own window, so that a long downtime is split between billing periods.
   */
  slept(since: number, stored: ReadonlyMap<string, number>): void {
    const tally = new Tally();
    for (const [name, bytes] of stored) tally.of(name, "").storedBytes = bytes;
    const windows: ReportedUsageEvent[][] = [];
    for (let from = since; from < this.#startedAt;) {
      const to = Math.min(this.#startedAt, from - (from % dayMs) + dayMs);
      windows.push(this.#eventsOf(tally, ++this.#windowCount, from, to));
      from = to;
    }
    this.delivery.add(windows.flat());
  }

  ended(turn: Turn, outcome: TurnOutcome): void {
    // A call with a retryable error is counted when it is retried.
    const isFailure = outcome.type === "failed";
    if (!isBilled(turn) || isPolling(turn) || (isFailure && outcome.error.retryable)) return;
    const row = this.#rowOf(turn);
    row.calls += 1;
    row.bytesIn += turn.request.input.length;
    if (isFailure) row.failures += 1;
    else row.bytesOut += resultBytesOf(turn.request, outcome);
    if (this.#open.rows.length >= rowsMax) this.close();
  }

  spent(turn: Turn, ms: number): void {
    if (isBilled(turn)) this.#rowOf(turn).cpuMs += ms;
  }

  charge({ address, principal, calls = 0, failures = 0, cpuMs = 0 }: Charge): void {
    const row = this.#open.of(address.functionName, principal);
    row.calls += calls;
    row.failures += failures;
    row.cpuMs += cpuMs;
    if (this.#open.rows.length >= rowsMax) this.close();
  }

  start(): void {
    const { everyMs } = this.#settings;
    const now = this.#now();
    const endsAt = now - (now % everyMs) + everyMs;
    this.#runtime.scheduler.after(endsAt - now, () => {
      // Timers may fire a little early.
      const isDue = this.#now() >= endsAt;
      if (isDue && this.delivery.waitingCount <= backlogToWait) this.close();
      this.start();
    });
  }

  /**
   * Ends the current usage window, reports it, and opens the next.
   * @param isUrgent whether to count stored bytes synchronously, because the node is about to hand
   *   over its keys or stop
   */
  close(isUrgent = false): void {
    this.#scan?.finish();
    const [tally, from, window] = [this.#open, this.#openedAt, ++this.#windowCount];
    // A clock that was set back must not make a window negative.
    const to = Math.max(from, this.#now());
    this.#open = new Tally();
    this.#openedAt = to;
    for (const row of tally.rows) addBounded(this.#totals, row);
    this.#scan = new StoredBytesScan(this.#runtime, (stored) => {
      this.#stored = stored;
      for (const [name, bytes] of stored) tally.of(name, "").storedBytes = bytes;
      this.delivery.add(this.#eventsOf(tally, window, from, to));
    });
    if (isUrgent) this.#scan.finish();
  }

  #eventsOf(
    { rows }: Tally,
    window: number,
    openedAt: number,
    closedAt: number,
  ): ReportedUsageEvent[] {
    const { self, boot } = this.#runtime;
    const [from, to] = [isoTime(openedAt), isoTime(closedAt)];
    const source = `/latticework/${encodeURIComponent(this.#settings.cluster)}/${encodeURIComponent(self)}`;
    return rows.map((row, index) => ({
      specversion: "1.0",
      type: "latticework.usage",
      source,
      id: `${boot}-${window}-${index}`,
      time: to,
      subject: row.principal === "" ? "(none)" : row.principal,
      datacontenttype: "application/json",
      data: {
        ...row,
        cpuMs: Math.round(row.cpuMs * 1_000) / 1_000,
        byteHours: (row.storedBytes * (closedAt - openedAt)) / hourMs,
        from,
        to,
      },
    }));
  }

  #rowOf({ request }: Turn): Counters {
    return this.#open.of(request.address.functionName, request.metadata.principal);
  }

  #now(): number {
    return Math.floor(this.#runtime.platform.clock.wallNow());
  }
}

/** Whether a turn ran user code. A retry that gets the stored result does not. */
function isBilled({ hasRun, operation }: Turn): boolean {
  return hasRun && !operation.isInternal;
}

/**
 * Whether this handler run was started by a connector's polling timer. Polls happen even when there
 * are no messages, so they are not billed as calls. Each message is billed to the function that
 * receives it instead.
 */
function isPolling({ request, operation }: Turn): boolean {
  if (request.trigger?.caller.type !== "timer") return false;
  return connectorKindOf(operation.function.definition) !== undefined;
}

function addBounded(tally: Tally, row: Counters): void {
  const hasRoom = tally.rows.length < totalRowsMax || tally.has(row.function, row.principal);
  tally.add(row, hasRoom ? row.principal : others);
}
