import { closeSync } from "node:fs";
import { isatty } from "node:tty";

/**
 * Calls `leave` when the terminal is closed (SIGHUP), which would otherwise kill the process. It does
 * not if the user's module listens for that signal, such as to reload its settings.
 */
export function onHangUp(leave: () => void): void {
  const terminals = [0, 1, 2].filter((descriptor) => isatty(descriptor));
  // This listener comes first, so it also counts those that were added with `once`.
  process.on("SIGHUP", () => {
    if (process.listenerCount("SIGHUP") === 1) leave();
  });
  // As it exits, Node.js resets its open terminals, and aborts if one of them is gone.
  process.on("exit", () => {
    for (const descriptor of terminals) if (!isatty(descriptor)) closeSync(descriptor);
  });
}
