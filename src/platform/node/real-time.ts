/**
 * Access to real time for helpers such as `jwtAuth`, which users create before a node and its clock
 * exist.
 */
import { setTimeout } from "node:timers/promises";

/** Milliseconds since the epoch. */
export function wallNow(): number {
  return Date.now();
}

export function sleep(delayMs: number): Promise<void> {
  return setTimeout(delayMs);
}
