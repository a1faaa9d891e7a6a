/**
 * The tail of one follower in one term, by rule 38 of `src/replication/README.md`. The other models
 * take a copy to be the commits up to its position. This one checks that it is, in memory and on disk.
 *
 * A key's state is the list of the positions that were applied to it. Any message may be lost, and
 * another follower commits positions at its own pace.
 */
import type { Event } from "../exploration/machine.ts";
import type { Switches } from "../exploration/model.ts";

const keys = [0, 1];

type State = readonly number[];
type Message =
  | { readonly type: "delta"; readonly position: number; readonly after: number | null }
  | {
      readonly type: "images";
      readonly base: number;
      readonly position: number;
      readonly images: Readonly<Record<string, State>>;
    };

export interface World {
  /** The key that each position changes. Position 0 is the term's snapshot. */
  readonly stream: number[];
  committed: number;
  base: number;
  /** The keys with records in tails, each with the position of its first. */
  waiting: Record<string, number>;
  readonly link: Message[];
  position: number;
  states: State[];
  tail: number[];
  /** The follower's last checkpoint, and the positions that it has journaled since. */
  disk: { readonly states: State[]; readonly records: number[] };
  fault: string | null;
}

export function begin(): World {
  const primary = { stream: [-1], committed: 0, base: 0, waiting: {}, link: [] };
  const disk = { states: [[], []], records: [] };
  return { ...primary, position: 0, states: [[], []], tail: [], disk, fault: null };
}

export function possible({ link, committed, stream }: World): Event[] {
  const events: Event[] = [["ship"], ["read"], ["checkpoint"], ["restart"], ["snapshot"]];
  for (const key of keys) events.push(["wait", key], ["pass", key]);
  if (committed < stream.length - 1) events.push(["commit"]);
  if (link.length > 0) events.push(["deliver"], ["lose"]);
  return events;
}

/** Returns whether the event was possible. */
export function apply(world: World, event: Event, broken: Switches): boolean {
  if (!possible(world).some((one) => one.join() === event.join())) return false;
  const [type, key = 0] = event;
  if (type === "wait" || type === "pass") append(world, Number(key), type === "wait", broken);
  else if (type === "commit") world.committed += 1;
  else if (type === "ship") ship(world, broken);
  else if (type === "lose") world.link.shift();
  else if (type === "deliver") receive(world, world.link.shift()!, broken);
  else if (type === "snapshot") install(world);
  else if (type === "restart") check(world, "disk", replayed(world));
  else if (type === "read") {
    if (broken["readsWithoutTail"] !== true) applyTail(world);
    check(world, "copy", world.states);
  } else {
    if (broken["checkpointsWithoutTail"] !== true) applyTail(world);
    world.disk = { states: [...world.states], records: [] };
  }
  return true;
}

function append(world: World, key: number, waits: boolean, broken: Switches): void {
  const position = world.stream.push(key) - 1;
  if (waits) world.waiting[key] ??= position;
  else if (key in world.waiting && broken["passesOwnRecords"] !== true) {
    world.base = position;
    world.waiting = {};
  }
  world.link.push({ type: "delta", position, after: waits ? null : world.base });
}

function ship(world: World, broken: Switches): void {
  const { base, committed: position, waiting, stream } = world;
  const due = keys.filter((key) => key in waiting && waiting[key]! <= position);
  if (due.length === 0) return;
  const shipped =
    broken["shipsEveryWaitingKey"] === true ? keys.filter((key) => key in waiting) : due;
  const images = Object.fromEntries(shipped.map((key) => [key, stateAt(world, key, position)]));
  world.link.push({ type: "images", base, position, images });
  world.base = position;
  world.waiting = {};
  if (broken["forgetsUncommitted"] === true) return;
  for (const [at, key] of stream.entries())
    if (at > position && at >= (waiting[key] ?? Infinity)) world.waiting[key] ??= at;
}

function receive(world: World, message: Message, broken: Switches): void {
  const [first = Infinity] = world.tail;
  const { position } = message;
  if (message.type === "images") {
    const isCovered = message.base < first || broken["skipsShipments"] === true;
    const isNews = first <= position || broken["takesOldImages"] === true;
    const isReached = position <= world.position || broken["takesImagesAhead"] === true;
    if (isCovered && isNews && isReached) {
      for (const [key, image] of Object.entries(message.images)) world.states[Number(key)] = image;
      world.tail = world.tail.filter((at) => at > position);
    } else if (first <= position) applyTail(world);
    return;
  }
  if (position !== world.position + 1) return;
  world.position = position;
  world.disk.records.push(position);
  if (message.after === null) return void world.tail.push(position);
  if (first <= message.after) applyTail(world);
  world.states = withRecords(world, world.states, [position]);
}

/** A snapshot repairs a follower that has missed a delta. It brings only the keys changed since. */
function install(world: World): void {
  const last = world.stream.length - 1;
  applyTail(world);
  for (const key of world.stream.slice(world.position + 1))
    world.states[key] = stateAt(world, key, last);
  for (let at = world.position + 1; at <= last; at++) world.disk.records.push(at);
  world.position = last;
}

function applyTail(world: World): void {
  world.states = withRecords(world, world.states, world.tail.splice(0));
}

function replayed(world: World): State[] {
  return withRecords(world, world.disk.states, world.disk.records);
}

function withRecords({ stream }: World, states: State[], records: readonly number[]): State[] {
  return states.map((state, key) => [...state, ...records.filter((at) => stream[at] === key)]);
}

function stateAt({ stream }: World, key: number, position: number): State {
  return [...stream.keys()].filter((at) => at <= position && stream[at] === key);
}

function check(world: World, what: string, states: State[]): void {
  const right = keys.map((key) => stateAt(world, key, world.position));
  if (JSON.stringify(states) === JSON.stringify(right)) return;
  world.fault ??= `P7: the ${what} holds ${JSON.stringify(states)}, not ${JSON.stringify(right)}`;
}
