/** The single steps of an attempt, by the rules of `src/features/transactions/README.md`. */
import type { Switches } from "../exploration/model.ts";
import {
  append,
  callOf,
  confirm,
  homeKeysOf,
  intentKeysOf,
  newest,
  nextAttempt,
  termOf,
  tipOf,
  transactionOf,
  undo,
  type Attempt,
  type Key,
  type Primary,
  type Program,
  type Run,
  type World,
} from "./world.ts";

interface Place {
  readonly world: World;
  readonly broken: Switches;
  readonly program: Program;
  readonly run: Run;
  readonly at: number;
  readonly key: Key;
  readonly term: number;
  readonly primary: Primary;
}

export type Step = (place: Place) => "done" | "waits" | "fails" | "has run";
/** The steps of a program, each with its key. */
export type Plan = (readonly [Step, number])[];

/** Ends an attempt without a word to its intents, which must find out by themselves. */
export function retry(world: World, run: Run, broken: Switches): void {
  for (const primary of world.keys.flatMap(({ primaries }) => primaries)) {
    unlock(primary, run);
    if (tipOf(primary).intent !== run.attempt) undo(primary, run.attempt, broken);
  }
  Object.assign(run, { attempt: nextAttempt(run.attempt), step: 0, terms: {} });
}

export function unlock(primary: Primary, { attempt }: Run): boolean {
  const count = primary.locks.length;
  primary.locks = primary.locks.filter((held) => held.attempt !== attempt);
  return primary.locks.length < count;
}

const nameOf = ({ attempt }: Run): string => `T${transactionOf(attempt)}`;

/** A wound restarts any holder that is still calling. T1 restarts only some of them: see `locks/`. */
export const lock: Step = ({ world, broken, program, run, at, term, primary }) => {
  const { attempt } = run;
  const { intent } = tipOf(primary);
  const isExclusive = program.written.includes(at);
  const rivals = primary.locks.filter((held) => isExclusive || held.isExclusive);
  for (const younger of rivals.map((held) => transactionOf(held.attempt))) {
    const isCalling = world.runs[younger]!.step < world.programs[younger]!.keys.length;
    if (younger > transactionOf(attempt) && isCalling) retry(world, world.runs[younger]!, broken);
  }
  if (rivals.some((held) => primary.locks.includes(held))) return "waits";
  const isInherited = intent !== null && !primary.line.includes(intent);
  if (isInherited && !broken["intentsLockNothing"]) return "waits";
  const writes = [...tipOf(primary).writes, ...primary.line.map((ahead) => `T${ahead}`)];
  const record = run.step > 0 ? -1 : writes.findIndex((write) => write.startsWith(nameOf(run)));
  if (record >= tipOf(primary).writes.length && !broken["answersFromLine"]) return "waits";
  callOf(world, nameOf(run));
  run.terms[at] = term;
  if (record >= 0) return "has run";
  primary.locks.push({ attempt, isExclusive, holdsQueries: false });
  (world.reads[attempt] ??= {})[at] = writes;
  return "done";
};

/** The primary on which an attempt has locked a key. */
const lockerOf = ({ keys }: World, { terms }: Run, at: number): Primary =>
  keys[at]!.primaries[terms[at]!]!;

export const seal: Step = ({ world, broken, program, primary, run }) => {
  for (const at of homeKeysOf(program)) {
    const held = lockerOf(world, run, at).locks.find(({ attempt }) => attempt === run.attempt);
    if (held?.isExclusive && !broken["homeAnswersQueries"]) held.holdsQueries = true;
  }
  const own = primary.locks.find(({ attempt }) => attempt === run.attempt);
  if (own?.isExclusive && !broken["rootAnswersQueries"]) own.holdsQueries = true;
  return "done";
};

export const prepare: Step = ({ broken, primary, run }) => {
  if (!unlock(primary, run) && !broken["preparesWithoutLock"]) return "fails";
  append(primary, { intent: run.attempt });
  return "done";
};

/** A deposed primary learns of that in the end, and gives up what waits in its lines. */
export const waitInLine: Step = ({ key, term }) => (term === termOf(key) ? "waits" : "fails");

export const awaitIntent: Step = ({ broken, key, term }) =>
  confirm(key, term, !broken["intentsInMemory"]) ? "done" : "fails";

export const validate: Step = (place) => {
  const { world, broken, program, primary, run, key, term } = place;
  const isHeld = primary.locks.some(({ attempt }) => attempt === run.attempt);
  if (isHeld && primary.line.length > 0 && !broken["validatesInLine"]) return waitInLine(place);
  if (!unlock(primary, run) && !broken["trustsLostReadLocks"]) return "fails";
  world.released.push(run.attempt);
  const onDisk = program.written.length > 0 && !program.followsAcks && !broken["readsInMemory"];
  return confirm(key, term, onDisk) || broken["trustsDeposedReads"] ? "done" : "fails";
};

export const decide: Step = ({ world, broken, program, run, key, term, primary }) => {
  if (program.written.length === 0) return "done";
  const home = homeKeysOf(program);
  for (const at of home) {
    if (!unlock(lockerOf(world, run, at), run) && !broken["trustsLostHomeLocks"]) return "fails";
    if (run.terms[at] !== term && !broken["homeInAnyTerm"]) return "fails";
  }
  if (!unlock(primary, run)) return "fails";
  world.released.push(run.attempt);
  const decider = broken["decidesInAnyTerm"] ? key.primaries.at(-1)! : primary;
  const { writes, decisions } = tipOf(decider);
  append(decider, {
    writes: [...writes, `T${run.attempt}`],
    decisions: [...decisions, run.attempt],
  });
  for (const at of home.filter((each) => program.written.includes(each))) {
    const beside = world.keys[at]!.primaries[term]!;
    append(beside, { writes: [...tipOf(beside).writes, `T${run.attempt}`] });
  }
  return "done";
};

export const answer: Step = ({ world, broken, program, run, key, term }) => {
  if (program.written.length > 0) {
    if (term !== termOf(key)) return "fails";
    // A root that has left the decision to another key is answered by its own commit.
    if (newest(key).intent === run.attempt) return "waits";
    const isShown = newest(key).writes.some((write) => write.startsWith(nameOf(run)));
    if (!isShown && !broken["answersFromLine"]) return "fails";
    confirm(key, term, !program.followsAcks && !broken["answersInMemory"]);
  }
  const call = callOf(world, nameOf(run));
  call.isAnswered = true;
  if (program.written.length === 0)
    Object.assign(call, { reads: world.reads[run.attempt], terms: run.terms });
  const isHeld = (at: number): boolean => {
    const { writes, intent } = newest(world.keys[at]!);
    return [...writes, `T${intent}`].some((write) => write.startsWith(call.name));
  };
  if (!program.written.every(isHeld))
    world.problem ??= `X4 each key of an answered transaction shows it or has its intent, but not ${call.name}`;
  return "done";
};

export function isDelivered({ programs, applied }: World, attempt: Attempt): boolean {
  const participants = intentKeysOf(programs[transactionOf(attempt)]!);
  return participants.every((at) => applied.includes(`${attempt} ${at}`));
}
