#!/usr/bin/env node
/**
 * The entry point of the `latticework` command. Old versions of Node.js must be able to parse this
 * file, so that it can report the required version: use no static imports, and no syntax newer than
 * `import()`.
 */
const oldestNode = 26;

if (Number.parseInt(process.versions.node) < oldestNode) {
  process.stderr.write(
    "latticework needs Node.js " +
      String(oldestNode) +
      " or newer, and this is " +
      process.versions.node +
      ": install a newer one (https://nodejs.org) and run the command again.\n",
  );
  process.exitCode = 1;
} else {
  // The kernel drops a signal to process 1, as in a container, unless it has a handler.
  if (process.pid === 1) {
    endOn("SIGINT", 130);
    endOn("SIGTERM", 143);
  }
  void import("../cli/command-line.ts").then(({ runCommandLine }) =>
    runCommandLine(process.argv.slice(2)),
  );
}

/** Exits with `code` on the signal, unless the command has installed its own handler by then. */
function endOn(signal: NodeJS.Signals, code: number): void {
  process.on(signal, () => {
    if (process.listenerCount(signal) === 1) process.exit(code);
  });
}
