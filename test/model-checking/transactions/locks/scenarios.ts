/** A few handlers for each rule of locks. */
import type { Scenario, Statement, Verb } from "./world.ts";

/** Reads handlers such as `read 2; change 0 1`. */
function handlersOf(...texts: string[]): Statement[][] {
  const statementOf = ([verb, ...keys]: string[]): Statement => [verb as Verb, ...keys.map(Number)];
  return texts.map((text) => text.split("; ").map((words) => statementOf(words.split(" "))));
}

export const scenarios = {
  /** Two roots call each other's key. A third closes a longer cycle, and changes a key that it has read. */
  wounds: {
    handlers: handlersOf(
      "own 0; change 1; read 2",
      "own 1; read 2; change 0",
      "read 2; read 0; change 2 1",
    ),
  },

  /** A plain handler waits for a reader, and so holds up another reader that the first one needs. */
  queues: {
    handlers: handlersOf("own 0", "own 1; read 0", "read 0; change 1"),
  },

  /** A caller may give up a call and the one below it, and then calls the same keys. So may its rival. */
  timeouts: {
    hasTimeouts: true,
    handlers: handlersOf("read 0; change 0 1; change 1; change 2", "change 1; change 0"),
  },

  /** The second handler polls a key until the first has changed it. A third wants the key that the second has changed. */
  sleeps: {
    handlers: handlersOf(
      "read 2; change 2; change 1",
      "change 0; read 0; poll 1; change 2",
      "change 0",
    ),
  },

  /** The oldest handler sleeps, and then stands in line behind the youngest, for a key of the third. */
  lines: {
    handlers: handlersOf("change 0; poll 1; change 1", "change 1; change 0", "change 1"),
  },

  /** Two handlers keep taking the key that the oldest polls, and then need one that it holds. */
  victims: {
    handlers: handlersOf(
      "change 0; poll 1",
      "change 1; change 0",
      "change 1; change 0",
      "change 1",
    ),
  },

  /** Two handlers search and then add a match. A third adds one before it searches. */
  guards: {
    handlers: handlersOf(
      "search 0 1 2; change 0",
      "search 0 1 2; change 1",
      "own 2; search 0 1 2; change 0",
    ),
  },

  /** Two handlers search, add a match, and then sleep until a third has changed another key. */
  guardedSleeps: {
    handlers: handlersOf(
      "search 0 1; change 0; poll 2",
      "search 0 1; change 1; poll 2",
      "change 2",
    ),
  },
} as const satisfies Record<string, Scenario>;
