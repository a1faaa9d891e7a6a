/** The internal API that a node gives to sources and sinks, in addition to the ordinary `ctx`. */
import type { Value } from "../model/value.ts";
import type { AnyFunction } from "./function-definition.ts";

export type ConnectorKind = "source" | "sink";

/**
 * A status report from one key of a connector (a source or sink), including the results of its
 * latest handler run.
 */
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
  /**
   * How many outgoing calls were in the key's outbox when the handler started, and how many more
   * fit.
   */
  readonly outbox: { readonly count: number; readonly room: number };
  /** Whether the key keeps so many failed calls that those of another batch might not fit. */
  readonly isFullOfFailures: boolean;
  /** The size of the running handler's encoded input, in bytes. */
  readonly inputBytes: number;
  /**
   * Sends a call like `ctx.send`, but delivery waits until a majority of the target's owners is
   * available. Events are delivered in the same way.
   * @returns false if the outbox is full
   * @throws LatticeError for a key or input that cannot be sent
   */
  send(target: AnyFunction, key: string, handler: string, input: Value | undefined): boolean;
  /**
   * Keeps a call to one of the key's own handlers as failed work, without running it.
   * @returns false if the outbox is full
   */
  keepFailed(handler: string, input: Value, message: string): boolean;
  /** Whether a deploy or rollback has replaced the code of the running handler. */
  isOutdated(): boolean;
  /** Refuses the call with `overloaded`, so that its sender retries it later. */
  overloaded(why: string): never;
  /** Publishes the connector's status to operators once the run is committed. */
  report(news: ConnectorNews): void;
}

/** The name of the hidden `ctx` member that holds the `ConnectorPort`. */
export const portMember = "~connector";

export function portOf(ctx: object): ConnectorPort {
  return (ctx as Record<typeof portMember, ConnectorPort>)[portMember];
}

/**
 * Marks a function as a source or sink by tagging one of its handlers. The function's definition
 * cannot be tagged, because it is frozen. A tagged copy would not work either, because the
 * function's events refer to the original.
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
