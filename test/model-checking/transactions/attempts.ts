/** The steps of an attempt, by the rules of `src/features/transactions/README.md`. */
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

type Step = (place: Place) => "done" | "waits" | "fails";

function planOf(program: Program, broken: Switches): (readonly [Step, number])[] {
  const { keys, written } = program;
  const root = keys[0]!;
  const each = (step: Step, all: readonly number[]) => all.map((at) => [step, at] as const);
  const others = intentKeysOf(program);
  const home = written.length > 0 ? homeKeysOf(program) : [];
  const read = keys.filter((at) => !written.includes(at) && !home.includes(at));
  const phases = [[...each(prepare, others), ...each(awaitIntent, others)], each(validate, read)];
  if (broken["validatesFirst"]) phases.reverse();
  return [...each(lock, keys), [seal, root], ...phases.flat(), [decide, root], [answer, root]];
}

/** Whether an attempt's root, in the given term, may still decide it. */
export function isRunning({ runs, programs }: World, attempt: Attempt, term: number): boolean {
  const [run, program] = [runs[transactionOf(attempt)]!, programs[transactionOf(attempt)]!];
  const isUndecided = run.step < planOf(program, {}).length - 1;
  return run.attempt === attempt && run.terms[program.keys[0]!] === term && isUndecided;
}

/** Takes a transaction's next step. A new call reaches the primary of `age` terms ago. */
export function goOn(world: World, broken: Switches, transaction: number, age: number): boolean {
  const [run, program] = [world.runs[transaction]!, world.programs[transaction]!];
  const [step, at = 0] = planOf(program, broken)[run.step] ?? [];
  const key = world.keys[at]!;
  const term = run.terms[at] ?? termOf(key) - age;
  if (step === undefined || term < 0) return false;
  const end = step({ world, broken, program, run, at, key, term, primary: key.primaries[term]! });
  if (end === "fails") retry(world, run);
  else if (end === "done") run.step += 1;
  return end !== "waits";
}

/** Ends an attempt without a word to its intents, which must find out by themselves. */
export function retry(world: World, run: Run): void {
  for (const primary of world.keys.flatMap(({ primaries }) => primaries)) unlock(primary, run);
  Object.assign(run, { attempt: nextAttempt(run.attempt), step: 0, terms: {} });
}

function unlock(primary: Primary, { attempt }: Run): boolean {
  const count = primary.locks.length;
  primary.locks = primary.locks.filter((held) => held.attempt !== attempt);
  return primary.locks.length < count;
}

const nameOf = ({ attempt }: Run): string => `T${transactionOf(attempt)}`;

/** A wound restarts any holder that is still calling. T1 restarts only some of them: see `locks/`. */
const lock: Step = ({ world, broken, program, run, at, term, primary }) => {
  const { attempt } = run;
  const { intent, writes } = tipOf(primary);
  const isExclusive = program.written.includes(at);
  const rivals = primary.locks.filter((held) => isExclusive || held.isExclusive);
  for (const younger of rivals.map((held) => transactionOf(held.attempt))) {
    const isCalling = world.runs[younger]!.step < world.programs[younger]!.keys.length;
    if (younger > transactionOf(attempt) && isCalling) retry(world, world.runs[younger]!);
  }
  if (rivals.some((held) => primary.locks.includes(held))) return "waits";
  if (intent !== null && !broken["intentsLockNothing"]) return "waits";
  callOf(world, nameOf(run));
  run.terms[at] = term;
  if (run.step === 0 && writes.some((write) => write.startsWith(nameOf(run)))) {
    run.step = planOf(program, broken).length - 2;
    return "done";
  }
  primary.locks.push({ attempt, isExclusive, holdsQueries: false });
  (world.reads[attempt] ??= {})[at] = writes;
  return "done";
};

/** The primary on which an attempt has locked a key. */
const lockerOf = ({ keys }: World, { terms }: Run, at: number): Primary =>
  keys[at]!.primaries[terms[at]!]!;

const seal: Step = ({ world, broken, program, primary, run }) => {
  for (const at of homeKeysOf(program)) {
    const held = lockerOf(world, run, at).locks.find(({ attempt }) => attempt === run.attempt);
    if (held?.isExclusive && !broken["homeAnswersQueries"]) held.holdsQueries = true;
  }
  const own = primary.locks.find(({ attempt }) => attempt === run.attempt);
  if (own?.isExclusive && !broken["rootAnswersQueries"]) own.holdsQueries = true;
  return "done";
};

const prepare: Step = ({ broken, primary, run }) => {
  if (!unlock(primary, run) && !broken["preparesWithoutLock"]) return "fails";
  append(primary, { intent: run.attempt });
  return "done";
};

const awaitIntent: Step = ({ broken, key, term }) =>
  confirm(key, term, !broken["intentsInMemory"]) ? "done" : "fails";

const validate: Step = ({ world, broken, program, primary, run, key, term }) => {
  if (!unlock(primary, run) && !broken["trustsLostReadLocks"]) return "fails";
  world.released.push(run.attempt);
  const onDisk = program.written.length > 0 && !program.followsAcks && !broken["readsInMemory"];
  return confirm(key, term, onDisk) || broken["trustsDeposedReads"] ? "done" : "fails";
};

const decide: Step = ({ world, broken, program, run, key, term, primary }) => {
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

const answer: Step = ({ world, broken, program, run, key, term }) => {
  if (program.written.length > 0) {
    if (term !== termOf(key)) return "fails";
    const isOwed = newest(key).decisions.some((attempt) => !isDelivered(world, attempt));
    if (isOwed && !broken["answersBeforeApplying"]) return "waits";
    confirm(key, term, !program.followsAcks && !broken["answersInMemory"]);
  }
  const call = callOf(world, nameOf(run));
  call.isAnswered = true;
  if (program.written.length === 0)
    Object.assign(call, { reads: world.reads[run.attempt], terms: run.terms });
  const isShown = (at: number) => newest(world.keys[at]!).writes.join().includes(call.name);
  if (!program.written.every(isShown))
    world.problem ??= `X4 an answered transaction shows on all its keys, but not ${call.name}`;
  return "done";
};

export function isDelivered({ programs, applied }: World, attempt: Attempt): boolean {
  const participants = intentKeysOf(programs[transactionOf(attempt)]!);
  return participants.every((at) => applied.includes(`${attempt} ${at}`));
}
