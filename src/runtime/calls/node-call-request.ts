/** A call that this node itself makes, and how it ends. */
import type { LatticeError } from "../../model/error.ts";
import type { CallName, CallMetadata } from "../../model/call-metadata.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { LogPosition, SeenPosition } from "../../model/log-position.ts";

/** Knows the number below which a caller has the answers to all its calls. */
export interface Numbers {
  readonly settled: number;
}

/** The name under which a stage of a chain is called, and who knows which calls are over. */
export type StageName = CallName & { readonly numbers: Numbers };

export interface NodeCallRequest {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  readonly isQuery: boolean;
  /** The first call of a chain: its input holds the remaining stages. */
  readonly isPiped?: boolean | undefined;
  readonly isOrdered?: boolean | undefined;
  /** Encoded. */
  readonly input: Uint8Array;
  readonly metadata: CallMetadata;
  readonly timeoutMs: number;
  /** Of whoever gave it its number: the engine of this node, an asking call, or an outbox. */
  readonly numbers: Numbers;
  /** An earlier call under the same name may have run. */
  readonly isRetry: boolean;
  /** The session that it belongs to, if any. */
  readonly session: CallSession | undefined;
}

/** A session as one of its calls needs it. */
export interface CallSession {
  seenOf(partition: PartitionId): LogPosition | undefined;
  readonly note: (seen: readonly SeenPosition[]) => void;
}

export interface NodeCallSuccess {
  readonly type: "ok";
  readonly value: Uint8Array;
  readonly degraded: boolean;
  readonly copies: number;
  readonly synced: boolean;
  readonly hops: number;
  readonly node: NodeId;
  /** What the session has seen now, for a call in a session. */
  readonly seen: readonly SeenPosition[] | undefined;
}

export type NodeCallEnd =
  | NodeCallSuccess
  | {
      readonly type: "failed";
      readonly error: LatticeError;
      /**
       * The call had already ended, according to a clock that showed this: in milliseconds of the
       * cluster's time.
       */
      readonly lateAt?: number | undefined;
    };

/** Ends the caller id under which a node calls for those who name no client, as by HTTP. */
export const unconnectedSuffix = ".http";
