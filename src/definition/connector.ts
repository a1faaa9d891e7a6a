/** What sources and sinks need of a node, beyond what any function gets. Not public. */
import type { Value } from "../model/value.ts";
import type { AnyFunction } from "./function-definition.ts";

export type ConnectorKind = "source" | "sink";

/** How one key of a connector stands, and what one run has done. */
export interface ConnectorNews {
  readonly state: "reading" | "paused" | "stopped" | "publishing" | "retrying" | "idle";
  /** Messages that wait. */
  readonly lag: number;
  /** Why it does not go on; "" if it does. */
  readonly problem: string;
  /** The handler, and its input, that an operator can call to solve the problem. */
  readonly remedy?: readonly string[] | undefined;
  readonly passedCount: number;
  /** Why each rejected message was. */
  readonly rejections: readonly string[];
}

export interface ConnectorPort {
  /** Calls in the key's outbox when the run began, and how many more fit. */
  readonly outbox: { readonly count: number; readonly room: number };
  /** Of the run's encoded input. */
  readonly inputBytes: number;
  /**
   * Like `ctx.send`, but the call waits for a majority at its target, as an event does.
   * @returns false if the outbox is full
   * @throws LatticeError for a key or input that cannot be sent
   */
  send(target: AnyFunction, key: string, handler: string, input: Value | undefined): boolean;
  /** Refuses the call for now, so that its sender keeps it. */
  overloaded(why: string): never;
  /** The cluster's storage format. `require` throws until the upgrade to that format is finished. */
  readonly format: { readonly current: number; require(format: 10, what: string): void };
  /** Tells operators, once the run is committed. */
  report(news: ConnectorNews): void;
}

/** The member of `ctx`. */
export const portMember = "~connector";

export function portOf(ctx: object): ConnectorPort {
  return (ctx as Record<typeof portMember, ConnectorPort>)[portMember];
}

/** Marks one of its handlers, because a definition is frozen, and its events refer to it. */
export function markConnector<R extends object>(kind: ConnectorKind, handler: R): R {
  return Object.assign(handler, { "~connector": kind });
}

export function connectorKindOf({
  handlers = {},
}: Partial<AnyFunction>): ConnectorKind | undefined {
  const marked = Object.values(handlers).find((handler) => "~connector" in handler);
  return (marked as { readonly "~connector": ConnectorKind } | undefined)?.["~connector"];
}
