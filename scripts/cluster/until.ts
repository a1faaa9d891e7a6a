/** Waits for a condition that another process brings about, by asking for it. */
import { setTimeout as pause } from "node:timers/promises";

const pollMs = 100;

/**
 * Resolves when `holds` does; rejects naming what was waited for when it has not for `timeoutMs`. Only
 * the pauses between the questions count: slow answers are those of a busy machine.
 */
export async function until(
  what: string,
  timeoutMs: number,
  holds: () => boolean | Promise<boolean>,
): Promise<void> {
  for (let waitedMs = 0; !(await holds()); waitedMs += pollMs) {
    if (waitedMs >= timeoutMs) {
      throw new Error(`not within ${timeoutMs} ms: ${what}`);
    }
    await pause(pollMs);
  }
}
