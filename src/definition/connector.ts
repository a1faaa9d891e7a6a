/** The internal API that a node gives to sources and sinks, in addition to the ordinary `ctx`. */
import type { Value } from "../model/value.ts";
import type { AnyFunction } from "./function-definition.ts";

export type ConnectorKind = "source" | "sink";

/** The status of one key of a connector, and the results of its latest run. */
export interface ConnectorNews {
  readonly state: "reading" | "paused" | "stopped" | "publishing" | "retrying" | "idle";
  /** The number of messages waiting to be processed. */
  readonly lag: number;
  /** Why the connector is not making progress; "" if nothing is wrong. */
  readonly problem: string;
  /**
   * A suggested fix for the connector's problem: the name of a handler for an operator to call,
   * followed by its input.
   */
  readonly remedy?: readonly string[] | undefined;
  readonly passedCount: number;
  /** The id and reason of each message that this run rejected. */
  readonly rejections: readonly string[];
}

export interface ConnectorPort {
  /** Calls in the key's outbox when the run began, and how many more fit. */
  readonly outbox: { readonly count: number; readonly room: number };
  /** The size of the run's encoded input. */
  readonly inputBytes: number;
  /**
   * Like `ctx.send`, but the call is held until a majority of the target's owners is available, as
   * with events.
   * @returns false if the outbox is full
   * @throws LatticeError for a key or input that cannot be sent
   */
  send(target: AnyFunction, key: string, handler: string, input: Value | undefined): boolean;
  /** Refuses the call with `overloaded`, so that its sender retries it later. */
  overloaded(why: string): never;
  /**
   * The version of the cluster's storage format. `require` throws unless the cluster has finished
   * upgrading to the given version.
   */
  readonly format: { readonly current: number; require(format: 10, what: string): void };
  /** Publishes the connector's status to operators once the run is committed. */
  report(news: ConnectorNews): void;
}

/** The name of the hidden `ctx` member that holds the `ConnectorPort`. */
export const portMember = "~connector";

export function portOf(ctx: object): ConnectorPort {
  return (ctx as Record<typeof portMember, ConnectorPort>)[portMember];
}

/**
 * Marks a function as a source or sink by tagging one of its handlers. The definition itself is
 * frozen, and cannot be copied because its events refer to it.
 */
export function markConnector<R extends object>(kind: ConnectorKind, handler: R): R {
  return Object.assign(handler, { "~connector": kind });
}

export function connectorKindOf({
  handlers = {},
}: Partial<AnyFunction>): ConnectorKind | undefined {
  const marked = Object.values(handlers).find((handler) => "~connector" in handler);
  return (marked as { readonly "~connector": ConnectorKind } | undefined)?.["~connector"];
}
