/**
 * Formats events as readable lines. A node's death moves hundreds of partitions, so simultaneous
 * partition events of one type become one line with a count.
 */
import type { NodeEvent } from "latticework/node";
import { printable } from "../../views/wording.ts";

const gatherMs = 250;

export class EventLines {
  readonly #print: (line: string) => void;
  readonly #gathered = new Map<NodeEvent["type"], NodeEvent[]>();

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  add(event: NodeEvent): void {
    if (!("partition" in event)) {
      this.#print(lineOf(event));
      return;
    }
    const others = this.#gathered.get(event.type);
    if (others !== undefined) {
      others.push(event);
      return;
    }
    const gathered = [event as NodeEvent];
    this.#gathered.set(event.type, gathered);
    setTimeout(() => {
      this.#gathered.delete(event.type);
      this.#print(gathered.length === 1 ? lineOf(event) : sumOf(event, gathered.length));
    }, gatherMs);
  }
}

function lineOf({ at, type, ...fields }: NodeEvent): string {
  const details = Object.entries(fields).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  return [timeOf(at), type.padEnd(24), ...details.map(printable)].join("  ");
}

function sumOf({ at, type }: NodeEvent, count: number): string {
  return [timeOf(at), type.padEnd(24), `${count} partitions`].join("  ");
}

function timeOf(at: number): string {
  return new Date(at).toLocaleTimeString("en-GB");
}
