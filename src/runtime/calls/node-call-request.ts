/** The request and result types of calls that this node itself makes. */
import type { LatticeError } from "../../model/error.ts";
import type { CallName, CallMetadata } from "../../model/call-metadata.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { LogPosition, SeenPosition } from "../../model/log-position.ts";
import type { Value } from "../../model/value.ts";

/**
 * The issuer of the sequence numbers by which calls are deduplicated. All its calls with a number
 * below `settled` have ended.
 */
export interface Numbers {
  readonly settled: number;
}

/**
 * The deduplication identity of one call (stage) in a `pipe` chain, together with the issuer of its
 * sequence number.
 */
export type StageName = CallName & { readonly numbers: Numbers };

export interface NodeCallRequest {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  readonly isQuery: boolean;
  /**
   * Whether the call starts a chain of calls (`pipe`), in which case its input also holds the
   * remaining calls.
   */
  readonly isPiped?: boolean | undefined;
  /** The caller id and sequence number of a call that must take effect in order. */
  readonly ordered?: { readonly caller: string; readonly sequence: number } | undefined;
  /** The call's encoded input. */
  readonly input: Uint8Array;
  readonly metadata: CallMetadata;
  readonly timeoutMs: number;
  /**
   * The issuer of the call's sequence number: this node's call engine, the parent call whose
   * handler makes this call, or an outbox.
   */
  readonly numbers: Numbers;
  /** Whether an earlier attempt of this call may already have run. */
  readonly isRetry: boolean;
  /** The session that the call belongs to, if any. */
  readonly session: CallSession | undefined;
  /** Makes the caller's own form of a plain result, such as a copy, if the call runs on this node. */
  readonly take?: (result: Value) => Value;
}

/** Lets a call read and advance the log positions that its session has seen. */
export interface CallSession {
  seenOf(partition: PartitionId): LogPosition | undefined;
  readonly note: (seen: readonly SeenPosition[]) => void;
}

export interface NodeCallSuccess {
  readonly type: "ok";
  /** The encoded result, which may be left empty if there is `taken`. */
  readonly value: Uint8Array;
  /** What the request's `take` has returned, if it was called. */
  readonly taken?: Value | undefined;
  readonly degraded: boolean;
  readonly copies: number;
  readonly synced: boolean;
  readonly hops: number;
  readonly node: NodeId;
  /** The log positions that the call has seen, if it belongs to a session. */
  readonly seen: readonly SeenPosition[] | undefined;
}

export type NodeCallEnd =
  | NodeCallSuccess
  | {
      readonly type: "failed";
      readonly error: LatticeError;
      /**
       * If a node refused the call as past its deadline, that node's cluster time in milliseconds.
       */
      readonly lateAt?: number | undefined;
    };
