/** What the coordinator of an attempt does: it runs the handler, hears of conflicts, and commits. */
import type { Switches } from "../../exploration/model.ts";
import { nextAttempt, transactionOf } from "../world.ts";
import { branchOf, changeOf, drop, undo } from "./branches.ts";
import { runAlone } from "./check.ts";
import {
  guard,
  isChange,
  runningOf,
  runOf,
  send,
  type Call,
  type Message,
  type Run,
  type Statement,
  type World,
} from "./world.ts";

/** Adds the calls of the guard to a handler. Each handler that searches also changes a key. */
export function withGuard(handler: readonly Statement[], broken: Switches): readonly Statement[] {
  if (!handler.some(([verb]) => verb === "search") || broken["searchesUnguarded"]) return handler;
  const guarded = handler.flatMap((statement): Statement[] =>
    statement[0] === "search" ? [["guard", guard], statement] : [statement],
  );
  return broken["guardStaysShared"] ? guarded : [...guarded, ["upgrade", guard]];
}

/** Takes the next step of a handler, or of the commit that follows it. */
export function goOn(world: World, broken: Switches, run: Run, handler: readonly Statement[]) {
  if (run.open !== null || run.isAsleep || run.isDecided) return false;
  const statement = handler[run.step];
  if (statement === undefined) {
    commitSteps[run.step++ - handler.length]!(world, broken, run);
    return true;
  }
  const [verb, ...keys] = statement;
  if (verb === "search") return search(world, broken, run, keys);
  promote(world, broken, run);
  const { attempt, abandoned } = run;
  run.open = `T${attempt}/${run.callCount++}`;
  const hasSlept = run.slept.length > 0;
  const call = {
    attempt,
    name: run.open,
    verb,
    keys,
    abandoned: [...abandoned],
    hasSlept,
    seen: [],
  };
  send(world, { type: "call", attempt, at: keys[0]!, call });
  return true;
}

/** From now on the holder of the root's key can be wounded, also by the calls that already wait. */
function promote(world: World, broken: Switches, { attempt }: Run): void {
  for (const { branches, waiting } of world.keys) {
    const own = branches.find((branch) => branch.attempt === attempt && branch.isPlain);
    if (own === undefined) continue;
    own.isPlain = false;
    if (broken["sparesPromoted"]) own.hasReportedWound = waiting.length > 0;
  }
}

/** A search takes no lock on the keys. Every change is a match, and so it waits for intents (T9). */
function search(world: World, broken: Switches, run: Run, searched: readonly number[]): boolean {
  const keys = searched.map((at) => world.keys[at]!);
  if (keys.some(({ intent }) => intent !== null) && !broken["searchesPassIntents"]) return false;
  run.foundNothing = keys.every(({ state }) => state.length === 0);
  run.step += 1;
  return true;
}

export function takeAnswer(world: World, broken: Switches, call: Call): void {
  const run = runningOf(world, call.attempt);
  if (run?.open !== call.name) return;
  run.open = null;
  run.answered.push(call);
  if (call.verb === "poll" && call.seen[0]!.length === 0) sleep(world, broken, run);
  else run.step += 1;
}

function sleep(world: World, broken: Switches, run: Run): void {
  const { attempt, answered } = run;
  const namesOf = (calls: readonly Call[]) => calls.map(({ name }) => name);
  const keepsGuard = answered.some(({ verb }) => isChange(verb)) && !broken["sleepReleasesGuards"];
  const reads = answered.filter(({ verb }) => !isChange(verb) && !(verb === "guard" && keepsGuard));
  Object.assign(run, { isAsleep: true, slept: namesOf(reads) });
  if (broken["sleepsWithLocks"]) return;
  const released = broken["sleepReleasesChanges"] ? answered : reads;
  for (const at of keysOf(released))
    send(world, { type: "release", attempt, at, names: namesOf(released) });
}

/** The caller gives up its call, wherever that is, and goes on with its next statement. */
export function timeOut(run: Run, handler: readonly Statement[]): boolean {
  if (run.open === null || !["read", "change"].includes(handler[run.step]![0])) return false;
  run.abandoned.push(run.open);
  Object.assign(run, { open: null, step: run.step + 1 });
  return true;
}

/** Hears of a wound or a wait. An attempt that has begun to commit needs no more locks, and goes on. */
export function takeReport(
  world: World,
  broken: Switches,
  { type, attempt }: Message,
  handler: readonly Statement[],
): void {
  const run = runningOf(world, attempt);
  if (run === undefined || run.step > handler.length) return;
  if (type === "wound") run.isWounded ||= run.waitCount > 0 || !broken["forgetsWounds"];
  else run.waitCount += type === "waits" ? 1 : -1;
  if (!run.isWounded || (run.waitCount <= 0 && !broken["restartsAtOnce"])) return;
  if (!run.hasWaited)
    world.problem ??= `X6 a holder that has never waited is not restarted, but T${attempt} is`;
  world.runs[transactionOf(attempt)] = runOf(nextAttempt(attempt));
}

const keysOf = (calls: readonly Call[]): number[] => [
  ...new Set(calls.flatMap(({ keys }) => keys)),
];

/** The steps of a commit reach only the known branches. The others are dropped after it. */
const commitSteps: readonly ((world: World, broken: Switches, run: Run) => void)[] = [
  function undoAbandoned(world, broken, run) {
    for (const at of keysOf(run.answered)) undo(world, broken, at, run);
    runAlone(world, run);
  },

  function storeIntents(world, _, { attempt, answered }) {
    for (const at of keysOf(answered)) {
      const state = changeOf(branchOf(world, at, attempt));
      if (state === undefined) continue;
      world.keys[at]!.intent = { attempt, state };
      drop(world, at, attempt);
    }
  },

  function endReadLocks(world, _, { attempt, answered }) {
    for (const at of keysOf(answered)) drop(world, at, attempt);
  },

  function decide(_, __, run) {
    run.isDecided = true;
  },
];
