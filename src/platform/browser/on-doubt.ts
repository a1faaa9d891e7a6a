/**
 * Decides when a page has to check its connections. Browsers do not report dead connections, and
 * cannot send WebSocket pings. So connections are checked at intervals, and immediately when the
 * page comes back online or becomes visible again, possibly after hours. Where these events do not
 * exist (workers, other runtimes), only the periodic checks run.
 */
import type { Timer, Timers } from "../platform.ts";

/** The interval between liveness checks of a page's apparently healthy connections. */
export const lookEveryMs = 15_000;

/**
 * The event listener methods of `window` and `document`, declared here because the Node.js types
 * have neither global.
 */
interface EventSource {
  addEventListener?(type: string, run: () => void): void;
  removeEventListener?(type: string, run: () => void): void;
}

export interface Page extends EventSource {
  readonly document?: EventSource & { readonly visibilityState?: string };
}

/**
 * Calls `look` whenever connections may have died unnoticed: periodically, and when the page
 * becomes visible or comes back online. Returns a function that stops the calls.
 */
export function onDoubt(
  look: () => void,
  timers: Pick<Timers, "after">,
  page: Page = globalThis as Page,
): () => void {
  const { document } = page;
  let timer: Timer;
  const lookNow = (): void => {
    look();
    timer.cancel();
    timer = timers.after(lookEveryMs, lookNow);
  };
  const shown = (): void => {
    if (document?.visibilityState === "visible") lookNow();
  };
  timer = timers.after(lookEveryMs, lookNow);
  page.addEventListener?.("online", lookNow);
  document?.addEventListener?.("visibilitychange", shown);
  return () => {
    timer.cancel();
    page.removeEventListener?.("online", lookNow);
    document?.removeEventListener?.("visibilitychange", shown);
  };
}
