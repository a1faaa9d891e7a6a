import { exitCodes } from "../exit-codes.ts";
import { onHangUp } from "./on-hang-up.ts";

/**
 * How long after a termination signal the process is forced to exit. This is longer than a graceful
 * shutdown takes, and shorter than the 40 s grace period in the deployment files.
 */
const patienceMs = 35_000;

/**
 * Returns an abort signal for `startNode` that fires on Ctrl-C, SIGTERM or SIGHUP, so that the node
 * stops gracefully. A second Ctrl-C or SIGTERM exits immediately.
 * @param isSaving whether the process may still be saving to a bucket, which no time limit cuts short
 */
export function abortOnSignals(isSaving = (): boolean => false): AbortSignal {
  const ending = new AbortController();
  const exit = (): never => process.exit(exitCodes.failed);
  const leave = (message: string): void => {
    process.stderr.write(`${message}\n`);
    setInterval(() => {
      if (isSaving()) return;
      process.stderr.write("the node took too long to hand over: stopping at once\n");
      exit();
    }, patienceMs).unref();
    ending.abort();
  };
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      if (ending.signal.aborted) exit();
      leave(`${signal}: handing over; send it again to stop at once`);
    });
  }
  // A closing terminal may send its signal twice, and a service manager sends it after SIGTERM.
  onHangUp(() => {
    if (!ending.signal.aborted) leave("SIGHUP: handing over");
  });
  return ending.signal;
}
