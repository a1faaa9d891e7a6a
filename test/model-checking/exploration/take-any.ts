import type { Chance } from "./chance.ts";
import type { Event } from "./machine.ts";

/** Applies one of the events that is possible, whichever chance says, and none if none is. */
export function takeAny(events: Event[], chance: Chance, apply: (event: Event) => boolean): void {
  while (events.length > 0) {
    const at = Math.floor(chance() * events.length);
    if (apply(events[at]!)) return;
    events[at] = events.at(-1)!;
    events.pop();
  }
}
