/** One timer for all that watch the event loop, because each wake-up costs an idle process time. */
import { clearInterval, setInterval } from "node:timers";

export const heartbeatMs = 100;

const listeners = new Set<() => void>();
let timer: NodeJS.Timeout | undefined;

/** Calls `listener` at every heartbeat, until the returned function is called. */
export function onHeartbeat(listener: () => void): () => void {
  if (listeners.size === 0) timer = setInterval(beat, heartbeatMs).unref();
  listeners.add(listener);
  return () => {
    listeners.delete(listener);
    if (listeners.size === 0) clearInterval(timer);
  };
}

function beat(): void {
  for (const listener of listeners) listener();
}
