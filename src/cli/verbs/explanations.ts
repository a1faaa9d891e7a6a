/**
 * The explanations of error codes that `latticework explain` prints. A test checks them against
 * `docs/errors.md`.
 */
import type { ErrorCode } from "latticework";

export interface Explanation {
  /** Whether a call that failed with this code may have taken effect. */
  readonly effect: string;
  /** Whether the client retries before it reports this error. */
  readonly retried: string;
  readonly advice: string;
}

export const explanations: Readonly<Record<ErrorCode, Explanation>> = {
  invalid_argument: {
    effect: "no",
    retried: "no",
    advice:
      "Fix the input, key, name or option named in the message. Can also mean that a handler refused the call or misused its state.",
  },
  not_found: {
    effect: "no",
    retried: "no",
    advice:
      "No node has this function, handler or query, or a handler refused the call. Check the name, and which functions your nodes started with.",
  },
  already_exists: {
    effect: "no",
    retried: "no",
    advice: "A handler refused the call, or another key holds the value.",
  },
  failed_precondition: {
    effect: "no",
    retried: "no",
    advice:
      "A handler refused the call, or the operation is not possible right now, for example because a port is in use.",
  },
  unauthenticated: {
    effect: "no",
    retried: "no",
    advice:
      "The credentials are missing, invalid or expired, the client's user has changed, a node's secret differs from the cluster's, or a handler refused the call.",
  },
  permission_denied: {
    effect: "no",
    retried: "no",
    advice:
      "The caller lacks a grant, a handler refused the call, or a node is not allowed to listen on its address or port.",
  },
  aborted: {
    effect: "if `indeterminate`",
    retried: "yes",
    advice:
      "The call gave way to an older one that wanted the same key. If this persists, keep handlers short, use `ctx.send`, or always call keys in the same order.",
  },
  deadline_exceeded: {
    effect: "if `indeterminate`",
    retried: "no",
    advice:
      "Allow more time with `.with({ timeoutMs })` or the function's `deadlineMs`, or find out why the call is slow.",
  },
  cancelled: {
    effect: "if `indeterminate`",
    retried: "no",
    advice:
      "You aborted the call, closed the client, or used a `ctx` after its handler had finished.",
  },
  overloaded: {
    effect: "if `indeterminate`",
    retried: "while the retry budget lasts",
    advice:
      "Make fewer calls or add nodes, or add memory if it is running low. Retries after `overloaded` are limited to a tenth of all calls.",
  },
  unavailable: {
    effect: "if `indeterminate`",
    retried: "yes",
    advice:
      "No node that can serve the key was reachable, that node runs older code, or the call is quarantined. If the key lacks a majority, or the copies for `acks`, start more nodes. If disks are full, make room.",
  },
  indeterminate: {
    effect: "yes",
    retried: "if protected",
    advice:
      "The call ran, but too few copies were confirmed in time. Retry it under the same protection, or check the state.",
  },
  not_owner: {
    effect: "if `indeterminate`",
    retried: "yes",
    advice:
      "The nodes disagreed about the key's owner until the call timed out. Check `node.status()`.",
  },
  too_large: {
    effect: "no",
    retried: "no",
    advice:
      "Send smaller parts, call fewer keys in one handler, or move state to a table or to more keys.",
  },
  incompatible: {
    effect: "no",
    retried: "no",
    advice:
      "The cluster, version or a setting does not match, or over HTTP no address leads to a node. The message says which.",
  },
  handler_error: {
    effect: "no",
    retried: "no",
    advice:
      "The handler threw an exception, or read a value that does not fit its schema. See the log of the node that ran it, or set `exposeErrors` to get it in the message.",
  },
  internal: {
    effect: "if `indeterminate`",
    retried: "no",
    advice: "This is a bug in Latticework. Please report it with the message and the log.",
  },
};
