/** What the program around a node chooses and learns of its watchdog. Part of the public types. */

/** From the mildest. */
export const watchdogModes = ["off", "warn", "exit", "always-exit"] as const;

/**
 * What a node does about user code that blocks its event loop. `warn`: after half a second, it logs the call
 * and has the other nodes quarantine it. `exit`: after the function's `deadlineMs` it also kills its
 * process, if most nodes have heard the warning and so can go on without it. `always-exit`: even if not.
 * For `auth` and webhooks, which cannot be quarantined, `exit` acts like `always-exit`.
 */
export type WatchdogMode = (typeof watchdogModes)[number];

/** User code that blocks the event loop. */
export interface Stall {
  /** `began` after half a second; then `ended` if the node goes on, or `exit` just before it is killed. */
  readonly phase: "began" | "ended" | "exit";
  readonly function: string;
  readonly key: string;
  /** A handler or query, or other code: `[index]`, `[task render]`, `[auth]`. */
  readonly operation: string;
  /** Where it was, innermost first. */
  readonly stack: readonly string[];
}
