/**
 * Refused sends as operators see them. These types are public, so they mention no internal type.
 */
import type { ErrorCode } from "../../model/error.ts";
import type { Value } from "../../model/value.ts";

/** A call that was sent with `ctx.send` and permanently refused. */
export interface FailedSend {
  /** The key that sent the call, as `function/key`. */
  readonly sender: string;
  /** An opaque id of the send, unique for its sender. */
  readonly id: string;
  /** The key that the call was sent to, as `function/key`. */
  readonly target: string;
  readonly operation: string;
  readonly input: Value | undefined;
  /** The error code with which the call was refused. */
  readonly code: ErrorCode;
  readonly message: string;
  /** When the refusal was recorded, in milliseconds since the epoch by the cluster's clock. */
  readonly at: number;
}

/** Which failed sends are listed. */
export interface FailedSendFilter {
  /** Lists only the sends made by this function. */
  readonly function?: string | undefined;
  /** Lists only the sends made by this key. */
  readonly key?: string | undefined;
  /** The maximum number of sends to list. @default 1,000 */
  readonly limit?: number | undefined;
}
