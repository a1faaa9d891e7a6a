/** `latticework events`: streams the cluster events that one node sees, until Ctrl-C. */
import type { NodeEvent } from "latticework/node";
import type { RunVerb } from "../verb.ts";
import { printable } from "../../views/wording.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const operator = await Operator.reach(invocation);
  const ending = new AbortController();
  process.once("SIGINT", () => {
    ending.abort();
  });
  terminal.comment(terminal.paint("dim", `as ${operator.address} sees it; Ctrl-C ends it`));
  const lines = new EventLines((line) => {
    terminal.result(undefined, () => line);
  });
  try {
    for await (const event of operator.stream<NodeEvent>("events", ending.signal)) {
      if (terminal.isJson) terminal.result(event, () => "");
      else lines.add(event);
    }
  } catch (error) {
    if (!ending.signal.aborted) throw error;
  }
};

const gatherMs = 250;

/**
 * Formats events as readable lines. A node's death moves hundreds of partitions, so simultaneous
 * partition events of one type become one line with a count.
 */
class EventLines {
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
