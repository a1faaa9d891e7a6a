/** What `startNode({ usage })` takes and delivers: part of the public types. */

export interface UsageOptions {
  /**
   * A file that events are appended to as lines of JSON, or a function. If it throws or rejects, it gets
   * the same events again later.
   */
  readonly to: string | ((events: readonly UsageEvent[]) => void | Promise<void>);
  /** The length of a window: what a crash can lose. @default 60,000 */
  readonly everyMs?: number | undefined;
}

/** A CloudEvent: what one principal used of one function, on one node, in one window. */
export interface UsageEvent {
  readonly specversion: "1.0";
  readonly type: "latticework.usage";
  /** `/latticework/CLUSTER/NODE` */
  readonly source: string;
  /** `BOOT-WINDOW-ROW`. An event that is delivered again has the same `source` and `id`. */
  readonly id: string;
  /** The end of the window. */
  readonly time: string;
  /** The principal, or `(none)`: metering services refuse events without a subject. */
  readonly subject: string;
  readonly datacontenttype: "application/json";
  readonly data: UsageData;
}

export interface UsageData {
  readonly function: string;
  /** "" without `auth`, and for `storedBytes`. */
  readonly principal: string;
  /** The window, in ISO 8601. */
  readonly from: string;
  readonly to: string;
  /** Runs of handlers, queries and steps. A retry that is answered from its record does not run. */
  readonly calls: number;
  /** How many of them ended with an error. */
  readonly failures: number;
  /** Handlers and steps up to their first `await`, and the time that `ctx.compute` holds a thread. */
  readonly cpuMs: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** The state of the keys that the node led when the window ended. Copies do not count. */
  readonly storedBytes: number;
  /** `storedBytes` times the hours of the window. Windows differ in length, so add up this one. */
  readonly byteHours: number;
}
