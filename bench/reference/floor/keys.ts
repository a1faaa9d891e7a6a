/** Runs the handlers of the flights example on plain objects, and applies their changes to other copies. */
import { functions } from "../../../examples/flights/functions.ts";
import type { KindName } from "../../../src/definition/kinds.ts";

export type FunctionName = keyof typeof functions;
export type Call = readonly [FunctionName, key: string, handler: string, input?: unknown];
/** A write to a field. `entry` names the counter of a map, and is otherwise empty. */
export type Change = readonly [field: string, entry: string, value: unknown];

type State = Record<string, Field>;
type Handler = (context: { state: State; send: unknown }, input: unknown) => void;

/** What the running handler has written and sent. */
let changes: Change[] = [];
let sends: Call[] = [];

interface Field {
  value: unknown;
  apply(entry: string, value: unknown): void;
}

/** Applies a handler's write to its field, and notes it for the other copies. */
type Write = (entry: string, value: unknown) => void;

const counter = (write: Write) => ({
  value: 0,
  add: (amount: number) => write("", amount),
  apply(_entry: string, amount: number) {
    this.value += amount;
  },
});

const max = (write: Write) => ({
  value: -Infinity,
  observe(value: number) {
    if (value > this.value) write("", value);
  },
  apply(_entry: string, value: number) {
    this.value = value;
  },
});

const listRegister = (write: Write) => ({
  value: [] as unknown,
  set: (value: unknown) => write("", value),
  apply(_entry: string, value: unknown) {
    this.value = value;
  },
});

const counterMap = (write: Write) => ({
  value: new Map<string, number>(),
  at: (entry: string) => ({ add: (amount: number) => write(entry, amount) }),
  apply(entry: string, amount: number) {
    this.value.set(entry, (this.value.get(entry) ?? 0) + amount);
  },
});

const stringSet = (write: Write) => ({
  value: new Set<string>(),
  add: (member: string) => write("", member),
  apply(_entry: string, member: string) {
    this.value.add(member);
  },
});

const kinds: Partial<Record<KindName, (write: Write) => Field>> = {
  counter,
  max,
  register: listRegister,
  map: counterMap,
  set: stringSet,
};

function newField(name: string, kind: KindName): Field {
  const field = kinds[kind]!((entry, value) => {
    field.apply(entry, value);
    changes.push([name, entry, value]);
  });
  return field;
}

function send(target: unknown, key: string): Record<string, (input: unknown) => void> {
  return target === functions.airport
    ? { arrive: () => void sends.push(["airport", key, "arrive"]) }
    : { flown: (flight) => void sends.push(["route", key, "flown", flight]) };
}

export class Keys {
  readonly #states = { airport: new Map<string, State>(), route: new Map<string, State>() };

  run([name, key, handler, input]: Call): { changes: Change[]; sends: Call[] } {
    const handlers = functions[name].handlers as unknown as Record<string, Handler>;
    changes = [];
    sends = [];
    handlers[handler]!({ state: this.#stateOf(name, key), send }, input);
    return { changes, sends };
  }

  apply(name: FunctionName, key: string, written: readonly Change[]): void {
    const state = this.#stateOf(name, key);
    for (const [field, entry, value] of written) state[field]!.apply(entry, value);
  }

  arrivalsAt(airport: string): number {
    return this.#stateOf("airport", airport)["arrivals"]!.value as number;
  }

  #stateOf(name: FunctionName, key: string): State {
    let state = this.#states[name].get(key);
    if (state === undefined) {
      state = {};
      for (const [field, { kind }] of Object.entries(functions[name].state))
        state[field] = newField(field, kind as KindName);
      this.#states[name].set(key, state);
    }
    return state;
  }
}
