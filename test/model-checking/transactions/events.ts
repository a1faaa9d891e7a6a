/** All that can happen to a key besides the steps of attempts: plain calls, resolving, and faults. */
import type { Event } from "../exploration/machine.ts";
import type { Switches } from "../exploration/model.ts";
import { goOn, isRunning } from "./attempts.ts";
import { isDelivered, retry } from "./steps.ts";
import {
  append,
  callOf,
  confirm,
  deciderOf,
  intentKeysOf,
  keysBeside,
  newest,
  shareLog,
  takeOver,
  termOf,
  tipOf,
  transactionOf,
  undo,
  type Attempt,
  type World,
} from "./world.ts";

/** `variant` is 0 or 1. For a message, 1 means that it reaches a deposed primary. */
type Step = (world: World, broken: Switches, at: number, variant: number) => boolean;

const steps: Readonly<Record<string, Step>> = {
  go: goOn,

  write(world, broken, at) {
    const key = world.keys[at]!;
    const primary = key.primaries.at(-1)!;
    const { intent, writes } = tipOf(primary);
    if (
      primary.locks.length + primary.line.length > 0 ||
      (intent !== null && !broken["intentsLockNothing"])
    )
      return false;
    const call = callOf(world, `W${world.calls.length}`);
    append(primary, { writes: [...writes, call.name] });
    Object.assign(call, { isAnswered: true, reads: { [at]: writes } });
    return confirm(key, termOf(key), false);
  },

  read(world, broken, at) {
    const key = world.keys[at]!;
    const { intent, writes } = newest(key);
    if (intent !== null && !broken["queriesPassIntents"]) return false;
    const { locks, line } = key.primaries.at(-1)!;
    if (locks.some(({ holdsQueries }) => holdsQueries)) return false;
    if (line.length > 0 && !broken["queriesPassLines"]) return false;
    const call = callOf(world, `R${world.calls.length}`);
    Object.assign(call, {
      isAnswered: true,
      reads: { [at]: writes },
      terms: { [at]: termOf(key) },
    });
    return confirm(key, termOf(key), false);
  },

  /** A search reads only committed state, so it waits for what a transaction may still change. */
  search(world, broken, at) {
    const key = world.keys[at]!;
    const { log, locks, line } = key.primaries.at(-1)!;
    const { intent, writes: found } = log[key.committed - 1]!;
    const isUnconfirmed = newest(key)
      .writes.slice(found.length)
      .some((write) => write.startsWith("T"));
    if (intent !== null && !broken["searchesPassIntents"]) return false;
    if (locks.some(({ holdsQueries }) => holdsQueries) && !broken["searchesPassRoots"])
      return false;
    if (line.length > 0 && !broken["searchesPassLines"]) return false;
    if (isUnconfirmed && !broken["searchesPassUnconfirmed"]) return false;
    world.searches.push({ key: at, term: termOf(key), follows: [...world.released], found });
    return true;
  },

  /** A root tells a participant its decision. That applies it the first time, and confirms it the next. */
  deliver(world, broken, at, age) {
    const key = world.keys[at]!;
    const term = termOf(key) - age;
    const attempt = world.keys
      .flatMap((root) => (root === key ? [] : newest(root).decisions))
      .filter((each) => intentKeysOf(world.programs[transactionOf(each)]!).includes(at))
      .find((each) => !world.applied.includes(`${each} ${at}`));
    if (attempt === undefined || term < 0) return false;
    const root = world.keys[deciderOf(world.programs[transactionOf(attempt)]!)]!;
    confirm(root, termOf(root), !broken["decisionsInMemory"]);
    const primary = key.primaries[term]!;
    const { intent, writes } = tipOf(primary);
    if (intent === attempt) {
      append(primary, { intent: null, writes: [...writes, `T${attempt}`] });
      primary.line = primary.line.filter((one) => one !== attempt);
    } else if (confirm(key, term, !broken["appliesInMemory"]) || broken["deposedConfirms"])
      world.applied.push(`${attempt} ${at}`);
    return true;
  },

  forget(world, broken, at) {
    const [first, ...decisions] = newest(world.keys[at]!).decisions;
    if (first === undefined || !(isDelivered(world, first) || broken["forgetsEarly"])) return false;
    append(world.keys[at]!.primaries.at(-1)!, { decisions });
    return true;
  },

  ask(world, broken, at, age) {
    const { intent } = newest(world.keys[at]!);
    if (intent === null || world.nevers.includes(intent) || broken["neverAsks"]) return false;
    const root = world.keys[deciderOf(world.programs[transactionOf(intent)]!)]!;
    const term = termOf(root) - age;
    if (term < 0 || tipOf(root.primaries[term]!).decisions.includes(intent)) return false;
    if (isRunning(world, intent, term) && !broken["guessesFromTimeout"]) return false;
    if (!confirm(root, term, !broken["neverInMemory"]) && !broken["deposedSaysNever"]) return false;
    world.nevers.push(intent);
    return true;
  },

  hear({ keys, nevers }, broken, at) {
    const { intent } = newest(keys[at]!);
    if (intent === null || !nevers.includes(intent)) return false;
    append(keys[at]!.primaries.at(-1)!, { intent: null });
    undo(keys[at]!.primaries.at(-1)!, intent, broken);
    return true;
  },

  /** A primary gives up its locks and the places that it has not stored, because it cannot reach their coordinators. */
  drop({ keys }, broken, at) {
    const primary = keys[at]!.primaries.at(-1)!;
    const first = primary.line.find((attempt) => attempt !== tipOf(primary).intent);
    if (first !== undefined) undo(primary, first, broken);
    return first !== undefined || primary.locks.splice(0).length > 0;
  },

  /** The coordinator of a transaction dies, and its client calls again. */
  crash(world, broken, at) {
    if (world.calls.some(({ name, isAnswered }) => name === `T${at}` && isAnswered)) return false;
    retry(world, world.runs[at]!, broken);
    return true;
  },

  failover(world, _, at, keepsAll) {
    for (const key of keysBeside(world, at))
      takeOver(key, key.primaries.at(-1)!.log.slice(0, keepsAll ? undefined : key.committed));
    return true;
  },

  /** All owners of a key lose power. A disk that holds more than the majority's may win. */
  cut(world, _, at, keepsAll) {
    for (const key of keysBeside(world, at)) {
      for (let term = termOf(key); term > key.syncedTerm; term--) key.lostTerms.push(term);
      takeOver(key, keepsAll ? key.primaries[key.syncedTerm]!.log : key.synced);
      confirm(key, termOf(key), true);
    }
    excuseAcks(world, at);
    return true;
  },
};

/**
 * A power cut may take back a transaction that has waited for no disk, or what that has read in
 * another partition. It may not take back a part of its changes.
 */
function excuseAcks(world: World, at: number): void {
  const isCut = (key: number) => keysBeside(world, at).includes(world.keys[key]!);
  for (const [transaction, { keys, followsAcks }] of world.programs.entries()) {
    if (!followsAcks) continue;
    const call = world.calls.find(({ name }) => name === `T${transaction}`);
    if (isCut(keys[0]!)) {
      if (call?.isAnswered) world.runs[transaction]!.mayBeLost = true;
      continue;
    }
    for (const [attempt, reads] of Object.entries(world.reads)) {
      if (transactionOf(attempt as Attempt) !== transaction) continue;
      const kept = Object.entries(reads).filter(([key]) => !isCut(Number(key)));
      world.reads[attempt as Attempt] = Object.fromEntries(kept);
    }
  }
}

const withVariants = ["go", "deliver", "ask", "failover", "cut"];

export function possible({ programs, keys }: World): Event[] {
  return Object.keys(steps).flatMap((type) =>
    [...(type === "go" || type === "crash" ? programs : keys).keys()].flatMap((at) =>
      (withVariants.includes(type) ? [0, 1] : [0]).map((variant): Event => [type, at, variant]),
    ),
  );
}

export function apply(world: World, [type, at, variant = 0]: Event, broken: Switches): boolean {
  const hasHappened = steps[type]!(world, broken, Number(at), Number(variant));
  const [first, fourth] = keysBeside(world, 0);
  if (fourth !== undefined) {
    shareLog(first!, fourth);
    shareLog(fourth, first!);
  }
  return hasHappened;
}
