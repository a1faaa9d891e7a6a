/**
 * Random programs, and a plain sequential model of them. Each program runs in a room, whose guard it
 * changes first. So the guard's log gives the order in which the model must run that room's programs.
 */
import type { Random } from "../../../../src/model/random.ts";

export const guardName = "guard";
export const cellNames = ["a", "b", "c", "d"];
const groups = ["red", "blue"];
export const values = ["x", "y", "z"];

export type Pause = "query" | "search" | "sleep";
export type Follower = "send" | "event" | "timer" | "task";

export type Step =
  | { type: "add" | "put" | "erase"; key: string }
  | { type: "join"; key: string; group: string }
  /** The refusal of a value that is taken is caught. */
  | { type: "claim"; key: string; value: string }
  | { type: "total" | "find" }
  | { type: "page"; group: string }
  /** The key begins work that searches the room later. */
  | { type: "follow"; key: string; by: Follower }
  /** The key changes itself and another, and then refuses, which is caught. */
  | { type: "regret"; key: string; to: string }
  /** A read loses or wins a race against a long timeout, and against another read. */
  | { type: "race"; key: string }
  /** A transfer that pauses halfway: awaited, left behind by a refusal, or never awaited. */
  | { type: "move"; key: string; to: string; pause: Pause; how: "awaited" | "caught" | "loose" };

export interface Program {
  id: string;
  room: string;
  /** Whether the guard is the root. Otherwise a function without state is, and calls it. */
  isRooted: boolean;
  steps: Step[];
  refuses: boolean;
}

export interface Cell {
  count: number;
  group: string;
  rows: number;
  claim: string;
}

export type Room = Record<string, Cell>;

/** Whether a program leaves work running, so that it may fail. */
export const isLoose = ({ steps }: Program): boolean =>
  steps.some((step) => step.type === "move" && step.how !== "awaited");

export function drawProgram(random: Random, room: string, id: string): Program {
  const pick = <const T>(all: readonly T[]): T => all[Math.floor(random() * all.length)]!;
  const pair = () => {
    const key = pick(cellNames);
    return { key, to: pick(cellNames.filter((other) => other !== key)) };
  };
  const pause = () => pick(["query", "search", "sleep"]);
  const draws: (() => Step)[] = [
    () => ({ type: pick(["add", "add", "put", "erase"]), key: pick(cellNames) }),
    () => ({ type: "join", key: pick(cellNames), group: pick(groups) }),
    () => ({ type: "page", group: pick(groups) }),
    () => ({ type: "follow", key: pick(cellNames), by: pick(["send", "event", "timer", "task"]) }),
    () => ({ type: "regret", ...pair() }),
    () => ({ type: "race", key: pick(cellNames) }),
    () => ({ type: "move", ...pair(), pause: pause(), how: "awaited" }),
  ];
  const steps = Array.from({ length: 1 + Math.floor(random() * 3) }, () => pick(draws)());
  // An erased key takes its timers and tasks with it, which would leave their number open.
  for (const step of steps) if (step.type === "follow") step.key = `post-${step.key}`;
  if (random() < 0.6) steps.unshift({ type: pick(["total", "find"]) });
  if (random() < 0.6) steps.push({ type: "claim", key: pick(cellNames), value: pick(values) });
  if (random() < 0.2)
    steps.push({ type: "move", ...pair(), pause: pause(), how: pick(["caught", "loose"]) });
  return { id, room, isRooted: random() < 0.5, steps, refuses: random() < 0.1 };
}

/** The counts of a room's keys, as a search finds them. */
export function countsOf(room: Room): Record<string, number> {
  return Object.fromEntries(Object.entries(room).map(([key, { count }]) => [key, count]));
}

/** Runs a program alone. Returns the room after it, and what each step has seen. */
export function runAlone(before: Room, { steps }: Program): { room: Room; seen: unknown[] } {
  const room = structuredClone(before);
  const open = (key: string): Cell => (room[key] ??= { count: 0, group: "", rows: 0, claim: "" });
  open(guardName).count += 1;
  const effects: { [T in Step["type"]]: (step: Step & { type: T }) => unknown } = {
    add: ({ key }) => void (open(key).count += 10),
    put: ({ key }) => void (open(key).rows += 1),
    erase: ({ key }) => void Reflect.deleteProperty(room, key),
    join: ({ key, group }) => void (open(key).group = group),
    claim({ key, value }) {
      if (Object.keys(before).some((other) => other !== key && before[other]!.claim === value))
        return "taken";
      open(key).claim = value;
      return "won";
    },
    // Searches do not see the changes of their own transaction.
    total: () => Object.values(before).reduce((sum, { count }) => sum + count, 0),
    find: () => countsOf(before),
    // But the query of a page does, and so do its conditions.
    page: ({ group }) =>
      cellNames
        .filter((key) => before[key]?.group === group && room[key]?.group === group)
        .map((key) => ({ key, ...room[key] })),
    follow: () => undefined,
    regret: () => "refused",
    race: () => undefined,
    move({ key, to }) {
      open(key).count -= 1;
      open(to).count += 1;
    },
  };
  const seen = steps.map((step) => (effects[step.type] as (step: Step) => unknown)(step) ?? null);
  return { room, seen };
}
