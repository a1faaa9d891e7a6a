/**
 * One lane: the calls 0, 1, 2 … from one key to another, delivered in batches by the rules of
 * `src/runtime/outbox/README.md`. Replication is taken as given: the target has a log, of which a
 * failover keeps only the committed prefix.
 *
 * Any primary of the sender, deposed or not, may send a batch of any size at any time. So batches
 * overlap and are cut differently. A batch or an answer that is never picked again is a lost one.
 */
import type { Event } from "../exploration/machine.ts";
import type { Switches } from "../exploration/model.ts";

type End = "ok" | "refused";

export interface World {
  readonly callCount: number;
  /** The ends that each primary of the sender knows, by call. All but the last are deposed. */
  readonly primaries: End[][];
  /** The ends of the calls whose removal the sender has committed. */
  removed: End[];
  readonly batches: Batch[];
  /** The target's dedupe records. Each makes it forget the calls below `received`. */
  readonly log: { call: number; end: End; received: number }[];
  committed: number;
  term: number;
}

interface Batch {
  readonly primary: number;
  readonly from: number;
  readonly size: number;
  /** The calls that have run. Each waits until `length` entries of its term are committed. */
  readonly turns: { end: End | "unfinished"; term: number; length: number; isHeld: boolean }[];
  isAnswered: boolean;
}

export function begin(callCount: number): World {
  return { callCount, primaries: [[]], removed: [], batches: [], log: [], committed: 0, term: 0 };
}

export function possible({ primaries, batches }: World): Event[] {
  return [
    ...primaries.flatMap((_, at) => [1, 2, 3].map((size): Event => ["send", at, size])),
    ...batches.flatMap(({ isAnswered }, at) =>
      isAnswered ? [] : ["run", "refuse", "fail", "answer"].map((type): Event => [type, at]),
    ),
    ...["commit", "failover", "remove", "depose"].map((type): Event => [type]),
  ];
}

type Step = (world: World, broken: Switches, at: number, size: number) => boolean;

const steps: Readonly<Record<string, Step>> = {
  send(world, broken, primary, size) {
    const known = world.primaries[primary];
    if (known === undefined || known.length + size > world.callCount) return false;
    if (known.includes("refused", world.removed.length) && !broken["outrunsRefusal"]) return false;
    world.batches.push({ primary, from: known.length, size, turns: [], isAnswered: false });
    return true;
  },
  run: (world, broken, at) => runNext(world, broken, at, "ok"),
  refuse: (world, broken, at) => runNext(world, broken, at, "refused"),
  fail: (world, broken, at) => runNext(world, broken, at, "unfinished"),
  answer({ batches, primaries }, broken, at) {
    const batch = batches[at];
    if (batch === undefined || batch.isAnswered) return false;
    batch.isAnswered = true;
    for (const [index, { end, isHeld }] of batch.turns.entries()) {
      if (end === "unfinished" || !(isHeld || broken["answersEarly"])) break;
      primaries[batch.primary]![batch.from + index] ??= end;
    }
    return true;
  },
  commit(world) {
    if (world.committed === world.log.length) return false;
    world.committed += 1;
    return true;
  },
  failover(world) {
    world.log.length = world.committed;
    world.term += 1;
    return true;
  },
  remove(world) {
    world.removed = [...world.primaries.at(-1)!];
    return true;
  },
  depose(world) {
    world.primaries.push([...world.removed]);
    return true;
  },
};

export function apply(world: World, [type, at, size]: Event, broken: Switches): boolean {
  if (!steps[type]!(world, broken, Number(at), Number(size))) return false;
  for (const turn of world.batches.flatMap(({ turns }) => turns)) {
    turn.isHeld ||= turn.term === world.term && turn.length <= world.committed;
  }
  return true;
}

/** Runs a batch's next call. Unless the target knows the call, its handler ends as `wanted`. */
function runNext(world: World, broken: Switches, at: number, wanted: End | "unfinished"): boolean {
  const { batches, log, term } = world;
  const batch = batches[at];
  if (batch === undefined || !mayGoOn(batch, term, broken)) return false;
  const end = wanted === "unfinished" ? wanted : runOnce(world, broken, batch, wanted);
  batch.turns.push({ end, term, length: log.length, isHeld: false });
  return true;
}

function mayGoOn({ turns, size, isAnswered }: Batch, term: number, broken: Switches): boolean {
  if (isAnswered || turns.length === size) return false;
  const last = turns.at(-1);
  if (last === undefined) return true;
  if (last.end === "unfinished" && !broken["passesUnfinished"]) return false;
  return last.term === term || broken["spansTerms"] === true;
}

function runOnce({ log }: World, broken: Switches, { from, turns }: Batch, end: End): End {
  const call = from + turns.length;
  if (log.some(({ received }) => call < received)) return "ok";
  const known = log.find((record) => record.call === call);
  if (known !== undefined) return known.end;
  const refusedAt = broken["forgetsRefusal"]
    ? -1
    : turns.findIndex((turn) => turn.end === "refused");
  const received = refusedAt < 0 ? call : from + refusedAt;
  if (end === "ok" || !broken["recordsNoRefusal"]) log.push({ call, end, received });
  return end;
}

/** Delivers the rest without faults, and returns the promise that is broken, if any. */
export function judge(world: World, broken: Switches): string | null {
  const act = (...event: Event): boolean => apply(world, event, broken);
  act("remove");
  while (world.removed.length < world.callCount) {
    const at = world.batches.length;
    act("send", world.primaries.length - 1, 1);
    act("run", at);
    while (world.committed < world.log.length) act("commit");
    act("answer", at);
    act("remove");
  }
  const effects = world.log.filter(({ end }) => end === "ok").map(({ call }) => call);
  if (effects.some((call, at) => call <= (effects[at - 1] ?? -1))) {
    return `L1 calls take effect in order and once, but they did as ${effects.join(", ")}`;
  }
  const wrong = world.removed.findIndex((end, call) => (end === "ok") !== effects.includes(call));
  return wrong < 0 ? null : `L2 a call either takes effect or is kept as failed, but not ${wrong}`;
}
