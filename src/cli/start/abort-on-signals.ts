import { exitCodes } from "../exit-codes.ts";

/**
 * How long after a termination signal the process is forced to exit. This is longer than a graceful
 * shutdown takes, and shorter than the 40 s grace period in the deployment files.
 */
const patienceMs = 35_000;

/**
 * Returns an abort signal for `startNode` that fires on Ctrl-C or SIGTERM, so that the node stops
 * gracefully. A second Ctrl-C or SIGTERM exits immediately.
 */
export function abortOnSignals(): AbortSignal {
  const ending = new AbortController();
  const exit = (): never => process.exit(exitCodes.failed);
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      if (ending.signal.aborted) exit();
      process.stderr.write(`${signal}: handing over; send it again to stop at once\n`);
      setTimeout(() => {
        process.stderr.write("the node took too long to hand over or to save: stopping at once\n");
        exit();
      }, patienceMs).unref();
      ending.abort();
    });
  }
  return ending.signal;
}
