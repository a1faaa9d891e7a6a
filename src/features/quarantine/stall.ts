/** The public types of the watchdog's options and reports. */

/** The watchdog's modes, from the mildest to the strictest. */
export const watchdogModes = ["off", "warn", "exit", "always-exit"] as const;

/**
 * What a node does about user code that blocks its event loop.
 *
 * - `off`: nothing.
 * - `warn`: after half a second, it logs the call and has the other nodes quarantine it.
 * - `exit`: after the function's `deadlineMs` (at least 5 s) it also kills its process, if a
 *   majority of nodes has received the warning and can take over.
 * - `always-exit`: it kills its process even without that majority.
 *
 * For `auth`, routes and webhooks, which cannot be quarantined, `exit` acts like `always-exit`.
 */
export type WatchdogMode = (typeof watchdogModes)[number];

/** A report of user code blocking the event loop. */
export interface Stall {
  /**
   * The stage of the stall: `began` after half a second, then `ended` if the node recovers, or
   * `exit` just before it is killed.
   */
  readonly phase: "began" | "ended" | "exit";
  readonly function: string;
  readonly key: string;
  /**
   * The name of the blocking handler or query, or a label for other code: `[index]`, `[task
   * render]`, `[auth]`.
   */
  readonly operation: string;
  /** The stack frames of the blocking code, innermost first. */
  readonly stack: readonly string[];
}
