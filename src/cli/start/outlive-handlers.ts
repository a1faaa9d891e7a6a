/**
 * Keeps a node alive when a handler leaves an unhandled rejection, or uses its context after it has
 * finished. Any other uncaught exception may have left work half done, so it still ends the
 * process, except during the trial period of newly deployed code.
 */
import { format } from "node:util";
import { LatticeError } from "latticework";
import { isExitGuarded } from "../../platform/node/exit-guard.ts";

export function outliveHandlers(): void {
  // Ignore output errors, because output often goes to a file on a disk that has filled up.
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners("error").on("error", () => undefined);
  }
  process.on("unhandledRejection", (reason) => {
    say("a handler left a rejected promise behind:", reason);
  });
  process.on("uncaughtException", (error) => {
    if (error instanceof LatticeError && error.code === "cancelled") {
      say("a handler used its context after it had finished:", error);
      return;
    }
    if (isExitGuarded()) return;
    say(error);
    process.exit(1);
  });
}

function say(...parts: readonly unknown[]): void {
  process.stderr.write(`${format(...parts)}\n`);
}
