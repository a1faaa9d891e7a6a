/**
 * A finally refused call as an operator sees it: plain data. Part of the public types, so it
 * mentions no internal type.
 */
import type { ErrorCode } from "../../model/error.ts";
import type { Value } from "../../model/value.ts";

/** A call that was sent with `ctx.send` and refused for good. */
export interface FailedSend {
  /** Who sent it: `function/key`. */
  readonly sender: string;
  /** Identifies it among those of its sender; opaque. */
  readonly id: string;
  /** Where it was to go: `function/key`. */
  readonly target: string;
  readonly operation: string;
  readonly input: Value | undefined;
  /** Why it was refused. */
  readonly code: ErrorCode;
  readonly message: string;
  /** When the refusal was recorded, in milliseconds since the epoch by the cluster's clock. */
  readonly at: number;
}

/** Which failed sends are listed. */
export interface FailedSendFilter {
  /** Of senders of this function. */
  readonly function?: string | undefined;
  /** Of senders with this key. */
  readonly key?: string | undefined;
  /** At most so many. @default 1,000 */
  readonly limit?: number | undefined;
}
