/**
 * Runs a callback when the microtask queue is empty. The simulator uses it between two events, so
 * that async handlers get as far as they can before time moves on.
 *
 * No function empties the microtask queue. Waiting for a macrotask does, but costs a microsecond or
 * more for a turn of the event loop. Node processes its tick queue whenever the microtask queue is
 * empty, without a turn of the loop, so a tick queued *by a microtask* runs after all promise jobs.
 * It queues the next step as a microtask again, and so on. That is a promise job, which is cheaper
 * than `queueMicrotask`. (See `processTicksAndRejections` in Node's
 * `lib/internal/process/task_queues.js`.)
 *
 * This is exact if called from a macrotask or microtask. Called from a tick, it would run after the
 * jobs queued so far but before those that they queue, so loops must start from a macrotask.
 */
import { nextTick } from "./unfaked.ts";

/** Runs `run` when the microtask queue is empty. */
export function afterMicrotasks(run: () => void): void {
  nextTick(queueJob, run);
}

const settled = Promise.resolve();

/** Queues `run` as a microtask. It must not throw. */
function queueJob(run: () => void): void {
  void settled.then(run);
}
