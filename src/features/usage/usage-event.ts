/** The public types of the option `usage` of `startNode`, and of the events that it delivers. */

export interface UsageOptions {
  /**
   * Where usage events go: a file, to which they are appended as JSON lines, or a function. A
   * function that throws or rejects gets the same events again later.
   */
  readonly to: string | ((events: readonly ReportedUsageEvent[]) => void | Promise<void>);
  /**
   * How often usage is reported, in milliseconds. A crash loses the usage since the last report.
   * @default 60,000
   */
  readonly everyMs?: number | undefined;
}

/**
 * A CloudEvent that reports one principal's usage of one function, on one node, in one time window.
 */
export interface UsageEvent {
  readonly specversion: "1.0";
  readonly type: "latticework.usage";
  /** The reporting node, as `/latticework/CLUSTER/NODE`. */
  readonly source: string;
  /**
   * The event's id, as `BOOT-WINDOW-ROW`: it identifies the node's process, the reporting window,
   * and the event within that window. A redelivered event has the same `source` and `id`.
   */
  readonly id: string;
  /** The end of the reporting window, in ISO 8601. */
  readonly time: string;
  /**
   * The id of the billed principal. If there is none, it is `(none)`, because metering services
   * refuse events without a subject. Nodes always set this string, so it can be read without a check,
   * but an event that is built by hand may leave it out.
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- no other type allows both
  readonly subject?: any;
  readonly datacontenttype: "application/json";
  readonly data: UsageData;
}

/** A usage event as a node reports it. */
export interface ReportedUsageEvent extends UsageEvent {
  readonly subject: string;
}

export interface UsageData {
  readonly function: string;
  /**
   * The id of the calling principal. It is "" without `auth`, and in the events that report
   * `storedBytes`.
   */
  readonly principal: string;
  /** The start of the reporting window, in ISO 8601. */
  readonly from: string;
  readonly to: string;
  /**
   * The number of handler, query and task step runs. A retry that gets the stored result is not
   * counted.
   */
  readonly calls: number;
  /** The number of calls that ended with an error. */
  readonly failures: number;
  /**
   * The milliseconds that handlers and steps ran before their first `await`, plus the time that
   * `ctx.compute` held a thread.
   */
  readonly cpuMs: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /**
   * The size of the state for which the node was primary at the end of the reporting window.
   * Replicas are not counted.
   */
  readonly storedBytes: number;
  /**
   * `storedBytes` times the window's length in hours. Windows differ in length, so sum this field
   * to bill storage. Events that version 0.2.0 wrote lack it.
   */
  readonly byteHours?: number;
}
