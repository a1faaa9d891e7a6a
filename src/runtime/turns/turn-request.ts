/** One call as it reaches the functions of this node, and the handle that its sender keeps. */
import { plainMetadata, type CallMetadata } from "../../model/call-metadata.ts";
import type { LogPosition } from "../../model/log-position.ts";
import type { EntityTimer } from "../../state/envelope/timers.ts";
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
  /** The due timer that started the turn, which removes it. */
  readonly timer: EntityTimer | undefined;
  /** When it came here, in milliseconds of the monotonic clock. */
  readonly arrivedAt: number;
  /** By the same clock. The function's own deadline may be earlier. */
  readonly deadlineAt: number;
  /** Called exactly once, possibly before `submit` returns. */
  settle(outcome: TurnOutcome): void;
}

/** What `submit` returns. */
export interface SubmittedTurn {
  /**
   * Ends the call with `cancelled`: drops it if it waits, aborts it if it runs. Does nothing later.
   */
  cancel(): void;
}

/** The options of a root turn that the node itself starts. */
export interface OwnTurn extends Pick<
  TurnRequest,
  "address" | "operation" | "input" | "arrivedAt" | "deadlineAt" | "settle"
> {
  readonly timer?: TurnRequest["timer"];
  /** @default those of nobody, or of whoever set the timer */
  readonly metadata?: CallMetadata;
  /** @default false */
  readonly degradedAllowed?: boolean;
}

/** A turn without a caller; one of a timer runs on behalf of whoever set it. */
export function ownTurn({
  address,
  operation,
  input,
  timer,
  metadata = timer?.principal === undefined
    ? plainMetadata
    : { ...plainMetadata, principal: timer.principal },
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
    timer,
    arrivedAt,
    deadlineAt,
    settle,
  };
}
