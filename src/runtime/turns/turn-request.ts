/** One call as it reaches the functions of this node, and the handle that its sender keeps. */
import type { Caller } from "../../definition/contexts.ts";
import { plainMetadata, type CallMetadata } from "../../model/call-metadata.ts";
import type { LogPosition } from "../../model/log-position.ts";
import type { EntityAddress } from "./entity-address.ts";
import type { TurnOutcome } from "./ports.ts";

/** Build all of them with the same properties in the same order: they are on the hot path. */
export interface TurnRequest {
  readonly address: EntityAddress;
  readonly operation: string;
  /** Encoded; empty for none. Decoded only when the turn starts. */
  readonly input: Uint8Array;
  readonly metadata: CallMetadata;
  /** Below this number the caller has the answers to all its calls of this entity. */
  readonly received: number;
  /** Below this number the caller has the answers to all its calls, whatever they called. */
  readonly settled: number;
  /** It was sent before: an earlier attempt may have run, or may still arrive. */
  readonly retry: boolean;
  /** The caller agreed to degraded service. */
  readonly degradedAllowed: boolean;
  /** The newest that its session has seen of the partition, if it knows of any. */
  readonly seen: LogPosition | undefined;
  /** What started the turn, if no call did. */
  readonly trigger: Trigger | undefined;
  /** When it came here, in milliseconds of the monotonic clock. */
  readonly arrivedAt: number;
  /** By the same clock. The function's own deadline may be earlier. */
  readonly deadlineAt: number;
  /** Called exactly once, possibly before `submit` returns. */
  settle(outcome: TurnOutcome): void;
}

/** Starts turns that have no caller, and starts them again until one has taken effect. */
export interface Trigger {
  /** What `ctx.caller` shows, apart from the principal. */
  readonly caller: Caller;
  /** The same for all runs of this turn, and for no other: `ctx.callId` is made from it. */
  readonly identity: readonly (string | number)[];
}

/** What `submit` returns. */
export interface SubmittedTurn {
  /**
   * Ends the call with `cancelled`: drops it if it waits, aborts it if it runs. Does nothing later.
   */
  cancel(): void;
}

/** A root call that the node itself makes. */
export interface OwnCall extends Pick<TurnRequest, "operation" | "input"> {
  readonly trigger?: Trigger;
  /** @default that of nobody */
  readonly metadata?: CallMetadata;
}

/** The same with where and when it runs. */
export interface OwnTurn
  extends OwnCall, Pick<TurnRequest, "address" | "arrivedAt" | "deadlineAt" | "settle"> {
  /** @default false */
  readonly degradedAllowed?: boolean;
}

/** A turn without a caller. */
export function ownTurn({
  address,
  operation,
  input,
  trigger,
  metadata = plainMetadata,
  degradedAllowed = false,
  arrivedAt,
  deadlineAt,
  settle,
}: OwnTurn): TurnRequest {
  return {
    address,
    operation,
    input,
    metadata,
    received: 0,
    settled: 0,
    retry: false,
    degradedAllowed,
    seen: undefined,
    trigger,
    arrivedAt,
    deadlineAt,
    settle,
  };
}

/** Nobody waits for a sent or a triggered call: it is made again until it is answered. */
export function isUnattended({ metadata, trigger }: TurnRequest): boolean {
  return metadata.outbox || trigger !== undefined;
}
