/**
 * The sends of one key to another, on their way through notes and the outbox, by the rules L2 to L6 of
 * `src/runtime/outbox/README.md`. Replication is taken as given: the sender has a log, of which a
 * failover keeps the committed prefix, and perhaps more. Batches are left to the model of lanes.
 */
import type { Event } from "../exploration/machine.ts";
import type { Switches } from "../exploration/model.ts";

type End = "ok" | "refused";
type Place = "note" | "outbox" | "failed" | "gone";

export interface World {
  /** Each position puts some sends in new places. */
  readonly log: (readonly [send: number, place: Place])[][];
  committed: number;
  /** The length of the log that the present primary has inherited. */
  inherited: number;
  /** The term in which each send was made, whether or not its commit has survived. */
  readonly terms: number[];
  term: number;
  /** The answers that the present primary has had. */
  answers: (End | undefined)[];
  /** The target's record for each term. It counts all earlier sends of that term as having run. */
  readonly records: ({ send: number; end: End } | null)[];
  readonly effects: number[];
}

export function begin(): World {
  const start = { committed: 0, inherited: 0, term: 0 };
  return { ...start, log: [], terms: [], answers: [], records: [], effects: [] };
}

export function possible({ terms, log, committed }: World): Event[] {
  return [
    ...["note", "post", "deliver", "refuse", "move", "commit"].map((type): Event => [type]),
    ...Array.from({ length: log.length - committed + 1 }, (_, kept): Event => ["failover", kept]),
    ...terms.flatMap((_, send) => ["end", "settle"].map((type): Event => [type, send])),
  ];
}

function placesAt({ log }: World, length = log.length): ReadonlyMap<number, Place> {
  return new Map(log.slice(0, length).flat());
}

function openIn(places: ReadonlyMap<number, Place>): number[] {
  return [...places.keys()].filter((send) => ["note", "outbox"].includes(places.get(send)!));
}

type Step = (world: World, broken: Switches, send: number) => boolean;

const steps: Readonly<Record<string, Step>> = {
  note: (world) => send(world, "note"),
  post: (world) => send(world, "outbox"),
  deliver: (world, broken) => deliver(world, broken, "ok"),
  refuse: (world, broken) => deliver(world, broken, "refused"),
  end(world, broken, send) {
    const [place, answer] = [placesAt(world).get(send), world.answers[send]];
    if (answer === undefined || (place !== "note" && place !== "outbox")) return false;
    if (place === "note" && answer === "refused" && !broken["dropsRefused"]) return false;
    world.log.push([[send, place === "outbox" && answer === "refused" ? "failed" : "gone"]]);
    return true;
  },
  move(world, broken) {
    const [newest, committed] = [placesAt(world), placesAt(world, world.committed)];
    const sends = [...committed.keys()].filter((send) => newest.get(send) === "note");
    if (sends.length === 0) return false;
    if (broken["movesInTwoSteps"]) world.log.push(sends.map((send) => [send, "gone"]));
    world.log.push(sends.map((send) => [send, "outbox"]));
    return true;
  },
  settle(world, broken, send) {
    const open = openIn(placesAt(world, broken["settlesEarly"] ? undefined : world.committed));
    if (world.answers[send] === undefined || open.includes(send)) return false;
    if (open.some((other) => other < send) && !broken["settlesPastOpenSend"]) return false;
    const term = world.terms[send]!;
    if ((world.records[term]?.send ?? Infinity) > send) return false;
    world.records[term] = null;
    return true;
  },
  commit(world) {
    if (world.committed === world.log.length) return false;
    world.committed += 1;
    return true;
  },
  failover(world, _, keptCount) {
    if (world.committed + keptCount > world.log.length) return false;
    world.inherited = world.log.length = world.committed + keptCount;
    world.term += 1;
    world.answers = [];
    return true;
  },
};

export function apply(world: World, [type, send]: Event, broken: Switches): boolean {
  return steps[type]!(world, broken, Number(send));
}

function send(world: World, place: Place): boolean {
  world.log.push([[world.terms.push(world.term) - 1, place]]);
  return true;
}

/** Delivers the lane's next send. Unless the target knows it, its handler ends as `wanted`. */
function deliver(world: World, broken: Switches, wanted: End): boolean {
  const { answers, terms, records } = world;
  const places = placesAt(world, broken["leavesUncommitted"] ? undefined : world.committed);
  if (world.committed < world.inherited && !broken["passesInheritedMove"]) return false;
  // A primary knows the notes only as of its newest position, and the outbox only as it is committed.
  const inherited = placesAt(world, world.inherited);
  const isPassed = (send: number): boolean =>
    places.get(send) === "note" &&
    terms[send]! < world.term &&
    (broken["passesInherited"] === true || inherited.get(send) !== "note");
  // After a refusal, the lane waits until that has left the committed state (rule B6).
  const send = openIn(places).find((each) => answers[each] !== "ok" && !isPassed(each));
  if (send === undefined || answers[send] === "refused") return false;
  const record = records[terms[send]!];
  if (record != null && record.send >= send) {
    answers[send] = record.send === send ? record.end : "ok";
    return true;
  }
  records[terms[send]!] = { send, end: (answers[send] = wanted) };
  if (wanted === "ok") world.effects.push(send);
  return true;
}

/** Delivers the rest without faults, and returns the promise that is broken, if any. */
export function judge(world: World, broken: Switches): string | null {
  const act = (...event: Event): boolean => apply(world, event, broken);
  do {
    while (act("commit"));
    if (!act("deliver")) act("move");
    for (const send of world.terms.keys()) act("end", send);
  } while (openIn(placesAt(world)).length > 0);
  const { effects } = world;
  if (effects.some((send, at) => send <= (effects[at - 1] ?? -1)))
    return `L1 calls take effect in order and once, but they did as ${effects.join(", ")}`;
  const places = placesAt(world);
  const wrong = world.terms.findIndex(
    (_, send) => (places.get(send) === "gone") !== effects.includes(send),
  );
  return wrong < 0
    ? null
    : `L2 a committed call takes effect or is kept as failed, but not ${wrong}`;
}
