/** What the node of a key does: it grants locks, runs calls, undoes them, and reports conflicts. */
import type { Switches } from "../../exploration/model.ts";
import { transactionOf, type Attempt } from "../world.ts";
import {
  isChange,
  runningOf,
  send,
  type Branch,
  type Call,
  type Hold,
  type Key,
  type Run,
  type World,
} from "./world.ts";

export function branchOf({ keys }: World, at: number, attempt: Attempt): Branch {
  const { branches } = keys[at]!;
  if (!branches.some((branch) => branch.attempt === attempt))
    branches.push({ attempt, holds: [], abandoned: [], isPlain: false, hasReportedWound: false });
  return branches.find((branch) => branch.attempt === attempt)!;
}

export function arrive(world: World, broken: Switches, at: number, call: Call): void {
  const { attempt, name, verb } = call;
  const branch = branchOf(world, at, attempt);
  if (!broken["undoesOnlyToPrepare"]) undo(world, broken, at, call);
  if (branch.abandoned.includes(name) && !broken["servesAbandoned"]) return;
  if (mayRun(world.keys[at]!, broken, call)) return run(world, at, call);
  world.keys[at]!.waiting.splice(placeOf(world.keys[at]!, broken, call), 0, call);
  if (verb === "own") return;
  send(world, { type: "waits", attempt, at });
  const waiter = runningOf(world, attempt);
  if (waiter !== undefined) waiter.hasWaited = true;
}

/** Cancels the abandoned calls that wait, undoes those that have run, and remembers them all. */
export function undo(
  world: World,
  broken: Switches,
  at: number,
  { attempt, abandoned: names }: Call | Run,
): void {
  if (broken["keepsAbandoned"]) return;
  const branch = branchOf(world, at, attempt);
  branch.abandoned = [...new Set([...branch.abandoned, ...names])];
  branch.holds = branch.holds.filter(({ name }) => !names.includes(name));
  for (const call of world.keys[at]!.waiting)
    if (names.includes(call.name)) endWait(world, at, call);
}

/** A release names its calls, so a late one spares the locks that were taken after the sleep. */
export function release(world: World, at: number, attempt: Attempt, names: readonly string[]) {
  const branch = world.keys[at]!.branches.find((each) => each.attempt === attempt);
  for (const hold of branch?.holds ?? []) if (names.includes(hold.name)) hold.mode = "none";
}

export function drop({ keys }: World, at: number, attempt: Attempt): void {
  const key = keys[at]!;
  key.branches = key.branches.filter((branch) => branch.attempt !== attempt);
  key.waiting = key.waiting.filter((call) => call.attempt !== attempt);
}

/**
 * Runs the waiting calls that may run now. The others wound all younger holders, even those that
 * they could share the key with: they may queue behind a plain handler, which wounds nobody.
 */
export function serve(world: World, broken: Switches, at: number): void {
  const key = world.keys[at]!;
  for (let call; (call = key.waiting.find((each) => mayRun(key, broken, each)));) {
    endWait(world, at, call);
    run(world, at, call);
  }
  if (broken["woundsNobody"]) return;
  for (const call of key.waiting.filter(({ verb }) => verb !== "own")) {
    if (broken["onlyTheFirstWounds"] && isBehindAny(key, broken, call)) continue;
    for (const holder of key.branches) {
      if (!isOlder(call, holder) || holder.isPlain || holder.hasReportedWound) continue;
      if (modeOf(holder) === "none") continue;
      if (broken["sparesReaders"] && !excludes(holder, call)) continue;
      holder.hasReportedWound = true;
      send(world, { type: "wound", attempt: holder.attempt, at });
    }
  }
}

const isOlder = (call: Call, other: Call | Branch): boolean =>
  transactionOf(call.attempt) < transactionOf(other.attempt);
const isExclusive = ({ verb }: Call): boolean => isChange(verb) || verb === "upgrade";

function modeOf({ holds }: Branch): Hold["mode"] {
  const modes = holds.map(({ mode }) => mode);
  return (["exclusive", "shared"] as const).find((mode) => modes.includes(mode)) ?? "none";
}

function excludes(holder: Branch, call: Call): boolean {
  if (holder.attempt === call.attempt) return false;
  return modeOf(holder) === "exclusive" || (modeOf(holder) === "shared" && isExclusive(call));
}

/** Calls wait in line, unless their attempt already has the lock that they need. */
function mayRun(key: Key, broken: Switches, call: Call): boolean {
  const mode = heldBy(key, call);
  if (mode === "exclusive" || (mode === "shared" && !isExclusive(call))) return true;
  const isHeld = key.intent !== null || key.branches.some((holder) => excludes(holder, call));
  return !isHeld && !isBehindAny(key, broken, call);
}

const heldBy = ({ branches }: Key, call: Call): Hold["mode"] =>
  modeOf(branches.find(({ attempt }) => attempt === call.attempt)!);

/** A call gets in line behind all older ones. After a sleep it goes to the end, except to raise a lock. */
function placeOf(key: Key, broken: Switches, call: Call): number {
  const { waiting } = key;
  if (waiting.includes(call)) return waiting.indexOf(call);
  if (call.hasSlept && (heldBy(key, call) === "none" || broken["raisesLocksLast"]))
    return waiting.length;
  const isPassed = (other: Call): boolean =>
    isOlder(call, other) || (other.hasSlept && broken["passesSleepers"] === true);
  return waiting.findLastIndex((other) => !isPassed(other)) + 1;
}

function isBehindAny(key: Key, broken: Switches, call: Call): boolean {
  const ahead = key.waiting.slice(0, placeOf(key, broken, call));
  return ahead.some(({ attempt }) => transactionOf(attempt) !== transactionOf(call.attempt));
}

function endWait(world: World, at: number, call: Call): void {
  const key = world.keys[at]!;
  key.waiting = key.waiting.filter((other) => other !== call);
  if (call.verb !== "own") send(world, { type: "waited", attempt: call.attempt, at });
}

/** The state that the calls of a branch have left, if they have changed its key. */
export function changeOf({ holds }: Branch): readonly string[] | undefined {
  return holds.flatMap(({ state }) => (state === null ? [] : [state])).at(-1);
}

function run(world: World, at: number, call: Call): void {
  const { attempt, name, verb, keys } = call;
  const branch = branchOf(world, at, attempt);
  const found = changeOf(branch) ?? world.keys[at]!.state;
  const mode = isExclusive(call) ? "exclusive" : "shared";
  branch.holds.push({ name, mode, state: isChange(verb) ? [...found, name] : null });
  branch.isPlain = verb === "own";
  const seen = [...call.seen, found];
  const next = keys[seen.length];
  const type = next === undefined ? "answer" : "call";
  send(world, { type, attempt, at: next ?? keys[0]!, call: { ...call, seen } });
}
