/** Shows a page to whoever sits at this machine. */
import { spawn } from "node:child_process";

/** Does nothing without a desktop, or with `BROWSER=none`. */
export function openBrowser(url: string): void {
  const { BROWSER, DISPLAY = "", WAYLAND_DISPLAY = "" } = process.env;
  const openers: Readonly<Record<string, string>> = { darwin: "open", win32: "explorer" };
  const opener = openers[process.platform] ?? (DISPLAY + WAYLAND_DISPLAY === "" ? "" : "xdg-open");
  if (BROWSER === "none" || opener === "") return;
  // Detached, or Ctrl-C would end the browser too.
  spawn(opener, [url], { stdio: "ignore", detached: true })
    .on("error", () => console.log(`  No browser could be started: open ${url}`))
    .unref();
}
