/** Time for helpers such as `jwtAuth`, which users create before there is a node with a platform. */
import { setTimeout } from "node:timers/promises";

/** Milliseconds since the epoch. */
export function wallNow(): number {
  return Date.now();
}

export function sleep(delayMs: number): Promise<void> {
  return setTimeout(delayMs);
}
