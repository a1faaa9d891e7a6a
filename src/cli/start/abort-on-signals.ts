import { exitCodes } from "../exit-codes.ts";

/**
 * How long after a signal the process exits regardless. This is more than a node takes to leave,
 * and less than the 40 s that the deployment files allow.
 */
const patienceMs = 35_000;

/**
 * A signal for `startNode` that Ctrl-C and SIGTERM abort, so that the node hands over before its process
 * ends. A second one ends the process at once.
 */
export function abortOnSignals(): AbortSignal {
  const ending = new AbortController();
  const exit = (): never => process.exit(exitCodes.failed);
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      if (ending.signal.aborted) exit();
      process.stderr.write(`${signal}: handing over; send it again to stop at once\n`);
      setTimeout(exit, patienceMs).unref();
      ending.abort();
    });
  }
  return ending.signal;
}
