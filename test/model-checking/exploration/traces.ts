/** Traces as text: events are words between semicolons. */
import type { Event, Machine, Violation } from "./machine.ts";

export function textOf(events: readonly Event[]): string {
  return events.map((event) => event.join(" ")).join("; ");
}

export function eventsOf(text: string): Event[] {
  return text.split(/;\s+/).map((event) => {
    const [type = "", ...rest] = event.split(" ");
    return [type, ...rest.map((word) => (/^\d+$/.test(word) ? Number(word) : word))];
  });
}

/** A trace in words: what happens, what comes of it, and which promise that breaks. */
export function tellStory<World>(machine: Machine<World>, { problem, events }: Violation): string {
  const world = machine.begin();
  const lines = events.map(
    (event, index) => `${String(index + 1).padStart(3)}. ${machine.tell(world, event)}`,
  );
  return [...lines, `  => ${problem}`].join("\n");
}
