/**
 * Rule 34: a follower answers a query from its own copy, after a question to the primary. Questions and
 * their answers do not use the queues of the links, so they may overtake deltas, fall behind them, or be lost.
 */
import type { Place } from "./messages.ts";
import { copyAt, selfOf } from "./owner-sets.ts";
import type { Copy, Entry, FollowerRead, Question, World } from "./world.ts";

/** The events of a reader's process, each with the node that it takes for the primary. */
export const readEvents = {
  beginRead(place: Place, to: number): boolean {
    const { world, node } = place;
    if (to === node) return false;
    const asked = copyAt({ ...place, node: to });
    world.followerReads.push({
      by: selfOf(place),
      to,
      isAsked: world.rules.joinsQuestion === true && questionOf(place, to) !== undefined,
      mark: null,
      answered: asked.role === "primary" ? { [asked.promised]: commitsIn(asked.log) } : {},
      states: [],
    });
    return true;
  },
  /** One question to a node is under way at a time, for all the reads that have arrived before it. */
  question(place: Place, to: number): boolean {
    const waiting = readsOf(place, to).filter(({ isAsked }) => !isAsked);
    if (waiting.length === 0 || questionOf(place, to) !== undefined) return false;
    for (const read of waiting) read.isAsked = true;
    place.world.questions.push({ by: selfOf(place), to, mark: null });
    return true;
  },
  /** The question arrives. Only a primary answers it with a mark. */
  mark(place: Place, to: number): boolean {
    const question = questionOf(place, to);
    const { role, isDegraded, promised, log, committed } = copyAt({ ...place, node: to });
    if (question?.mark !== null || place.world.nodes[to]!.isPaused) return false;
    if (role !== "primary" || isDegraded) return false;
    question.mark = { term: promised, length: log.length, committed };
    return true;
  },
  hearMark(place: Place, to: number): boolean {
    const question = questionOf(place, to);
    if (!question?.mark) return false;
    for (const read of sharersOf(place, to)) read.mark = question.mark;
    place.world.questions = place.world.questions.filter((other) => other !== question);
    return true;
  },
  /** The question or its answer is lost or late. Its reads become ordinary ones, at the primary. */
  loseMark(place: Place, to: number): boolean {
    const { world } = place;
    const [question, sharers] = [questionOf(place, to), sharersOf(place, to)];
    world.questions = world.questions.filter((other) => other !== question);
    world.followerReads = world.followerReads.filter((read) => !sharers.includes(read));
    return question !== undefined;
  },
  readCopy(place: Place, to: number): boolean {
    const { world } = place;
    const read = readsOf(place, to).find((one) => mayRead(place, one));
    if (read === undefined) return false;
    world.followerReads = world.followerReads.filter((other) => other !== read);
    show(world, read, committedIn(copyAt(place)));
    return true;
  },
};

function mayRead(place: Place, { mark }: FollowerRead): boolean {
  const { rules } = place.world;
  const { role, synced, log, committed } = copyAt(place);
  if (role !== "follower" || synced < 0) return false;
  if (mark === null) return rules.skipsQuestion === true;
  const changedAt = log.slice(0, committed).findLastIndex(({ type }) => type === "run");
  return (
    (synced === mark.term || rules.ignoresMarkTerm === true) &&
    (committed >= mark.length || rules.ignoresMarkPosition === true) &&
    (changedAt < mark.committed || rules.readsAheadOfMark === true)
  );
}

/** Judges P14. */
function show(world: World, { mark, answered, states }: FollowerRead, commits: string[]): void {
  for (const id of commits) world.shown[id] = true;
  const due = mark === null ? Object.values(answered).flat() : (answered[mark.term] ?? []);
  const missed = due.find((id) => !commits.includes(id));
  if (missed !== undefined)
    world.fault ??= `P14 a follower's read lacks ${missed}, which its primary may have answered before`;
  if (!states.includes(commits.join()))
    world.fault ??= `P14 a follower showed [${commits.join()}], which its primary did not show meanwhile`;
}

/** Notes, for each open read, what its primary shows now. Call it after every event. */
export function watchPrimaries(world: World): void {
  for (const { to, states } of world.followerReads) {
    const copy = copyAt({ world, partition: 0, node: to });
    const state = committedIn(copy).join();
    if (copy.role === "primary" && !states.includes(state)) states.push(state);
  }
}

export function readsOf(place: Place, to: number): FollowerRead[] {
  return place.world.followerReads.filter((read) => read.by === selfOf(place) && read.to === to);
}

/** The reads that wait for the question that is under way. */
function sharersOf(place: Place, to: number): FollowerRead[] {
  return readsOf(place, to).filter(({ isAsked, mark }) => isAsked && mark === null);
}

function questionOf(place: Place, to: number): Question | undefined {
  return place.world.questions.find((one) => one.by === selfOf(place) && one.to === to);
}

function committedIn({ log, committed }: Copy): string[] {
  return commitsIn(log.slice(0, committed));
}

function commitsIn(entries: readonly Entry[]): string[] {
  return entries.filter(({ type }) => type === "run").map(({ id }) => id);
}
