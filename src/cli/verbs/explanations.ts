/**
 * What the codes of errors mean, as `latticework explain` tells it and `docs/errors.md` lists it; a
 * test compares the two.
 */
import type { ErrorCode } from "latticework";

export interface Explanation {
  /** Whether a call that ended so may have taken effect. */
  readonly effect: string;
  /** Whether the client has tried again before you see it. */
  readonly retried: string;
  readonly advice: string;
}

export const explanations: Readonly<Record<ErrorCode, Explanation>> = {
  invalid_argument: {
    effect: "no",
    retried: "no",
    advice:
      "Correct the input, key, name or option that the message names. Or a handler refused, or used its state wrongly.",
  },
  not_found: {
    effect: "no",
    retried: "no",
    advice:
      "No node has such a function, handler or query: check its name, and which functions your nodes started with. Or a handler refused.",
  },
  already_exists: {
    effect: "no",
    retried: "no",
    advice: "A handler refused.",
  },
  failed_precondition: {
    effect: "no",
    retried: "no",
    advice: "A handler refused; or it is not possible now, such as a port that is in use.",
  },
  unauthenticated: {
    effect: "no",
    retried: "no",
    advice: "A handler refused; or a node has another secret than the others.",
  },
  permission_denied: {
    effect: "no",
    retried: "no",
    advice: "A handler refused; or a node was told to listen where it must not.",
  },
  aborted: {
    effect: "if `indeterminate`",
    retried: "yes",
    advice:
      "Two handlers waited for each other, and this one was younger. If you still see it: use `ctx.send`, or ask in one order.",
  },
  deadline_exceeded: {
    effect: "if `indeterminate`",
    retried: "no",
    advice:
      "Allow more time by `.with({ timeoutMs })` or the function's `deadlineMs`, or find out why it is slow.",
  },
  cancelled: {
    effect: "if `indeterminate`",
    retried: "no",
    advice: "You aborted it, closed the client, or used a `ctx` after its handler had ended.",
  },
  overloaded: {
    effect: "if `indeterminate`",
    retried: "while the retry budget lasts",
    advice:
      "Send less at once, or if the nodes are short of [memory](operations.md#memory), give them more. Retries after `overloaded` are at most a tenth of all calls.",
  },
  unavailable: {
    effect: "if `indeterminate`",
    retried: "yes",
    advice:
      'No node that may serve the key was reached, or it has older code. With `whenSplit: "refuse"` or `strictAcks`: start more nodes.',
  },
  indeterminate: {
    effect: "yes",
    retried: "if protected",
    advice:
      "It ran, but too few copies were confirmed in time. Repeat it under the same protection, or look at the state.",
  },
  not_owner: {
    effect: "if `indeterminate`",
    retried: "yes",
    advice:
      "Nodes disagreed about who owns the key for as long as the call had time. Look at `node.status()`.",
  },
  too_large: {
    effect: "no",
    retried: "no",
    advice: "Send it in parts, or spread the state over more keys.",
  },
  incompatible: {
    effect: "no",
    retried: "no",
    advice: "It belongs to another cluster, version or setting; the message says which.",
  },
  handler_error: {
    effect: "no",
    retried: "no",
    advice:
      "The handler threw. The log of the node that ran it says what; so does the message with `exposeErrors`.",
  },
  internal: {
    effect: "if `indeterminate`",
    retried: "no",
    advice: "A fault of Latticework: please report it with the message and the log.",
  },
};
