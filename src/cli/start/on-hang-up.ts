/**
 * Calls `leave` when the terminal is closed (SIGHUP), which would otherwise kill the process. It does
 * not if the user's module listens for that signal, such as to reload its settings.
 */
export function onHangUp(leave: () => void): void {
  // This listener comes first, so it also counts those that were added with `once`.
  process.on("SIGHUP", () => {
    if (process.listenerCount("SIGHUP") === 1) leave();
  });
}
