/**
 * What a handler leaves behind must not end the node that runs everybody else's handlers: a rejected
 * promise that nobody waits for, or a use of its context after its turn, which throws into its own
 * timer. Any other exception may have left something half done: that ends the process, as it does by
 * default, unless a new release is on probation.
 */
import { format } from "node:util";
import { LatticeError } from "latticework";
import { isExitGuarded } from "../../platform/node/exit-guard.ts";

export function outliveHandlers(): void {
  // Nor must output that cannot be written: it often goes to a file on the disk that has filled up.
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
