/**
 * How a call runs at most once: records, watermark, asks and sends (H1–H9). Partition 0 holds the entity that
 * clients call, partition 1 the one that its handler asks, and to which it sends.
 */
import {
  committedDeliveryDeadline,
  hasEntry,
  watermarkOf,
  isCommitted,
  isSend,
  outboxOf,
  deliveryDeadlineOf,
  recordOf,
  sendOf,
  type RunEntry,
} from "./copies.ts";
import { keep, rebase, uncommittedRuns } from "./forks.ts";
import type { Place } from "./messages.ts";
import { copyAt, selfOf } from "./owner-sets.ts";
import { advance, answer, commit, cutOff, hasPrimary, timeAt } from "./stream.ts";
import {
  callTicks,
  watermarkTicks,
  nodeOf,
  deliveryTicks,
  termAfter,
  type Answer,
  type Copy,
  type Entry,
  type Maker,
  type Request,
} from "./world.ts";

/** How much longer a record is kept where ends come from clocks: the longest pause that is believed in. */
const inheritedTicks = 8;
/** Names of sends have no client and no number. */
const nobody = { call: -1, attempt: -1, client: -1, number: -1, settledBelow: 0, sends: false };

/** A call is at a node. Returns false while it has to wait for the turn before it. */
export function arrive(place: Place, request: Request): boolean {
  const copy = copyAt(place);
  const isLeading = copy.role === "primary" && !copy.isDegraded;
  if (isLeading && request.type === "over") giveEnd(place, request);
  else if (isLeading) return serve(place, request);
  else if (!copy.isDegraded && !request.isForwarded && hasPrimary(place)) forward(place, request);
  else if (request.type === "over") return true;
  else if (copy.isDegraded) serveDegraded(place, request);
  else answer(place, request, "notRun");
  return true;
}

/** The record of a send may go by the time at which its last delivery has ended. */
function giveEnd(place: Place, { name, end }: Request): void {
  if (recordOf(copyAt(place), name) === undefined) return;
  commit(place, { type: "over", id: newId(place), send: name, end });
  advance(place);
}

/** H1: whatever it passes, a call keeps its end. */
function forward(place: Place, request: Request): void {
  const { world, node } = place;
  const to = nodeOf(copyAt(place).primary);
  const isNewEnd = world.rules.forwarderRestartsEnd === true;
  const end = isNewEnd ? world.nodes[node]!.clock + callTicks : request.end;
  world.requests.push({ ...request, to, end, isForwarded: true });
}

function serve(place: Place, request: Request): boolean {
  const { rules } = place.world;
  const copy = copyAt(place);
  const isInTime = request.end >= judgingWatermark(place);
  if (copy.turn !== null) {
    if (rules.checksOnArrival === true && isInTime) request.isAdmitted = true;
    return false;
  }
  const known = recordOf(copy, request.name);
  if (copy.handingTo >= 0) answer(place, request, "notRun");
  else if (known !== undefined) answerFrom(place, request, known.commit);
  else if (isSettled(copy, request)) answer(place, request, "indeterminate");
  else if (!isInTime && !request.isAdmitted) {
    answer(place, request, "late", { time: timeAt(place) });
  } else if (isAsking(place, request)) copy.turn = { request, askCount: 0, notRunCount: 0 };
  else run(place, request);
  return true;
}

/** H3: by the highest watermark in the copy, committed or not. */
function judgingWatermark(place: Place): number {
  const copy = copyAt(place);
  const isHeir = copy.promised > termAfter(0, 0);
  if (place.world.rules.ownClockAlone !== true || !isHeir) return watermarkOf(copy);
  return place.world.nodes[place.node]!.clock - watermarkTicks;
}

function answerFrom(place: Place, request: Request, known: string): void {
  const { world } = place;
  const copy = copyAt(place);
  const last: Answer = { request, outcome: "ok", isDegraded: false, time: 0, commit: known };
  if (world.rules.answersEarly === true) {
    world.acknowledged[known] = true;
    world.answers.push(last);
    return;
  }
  copy.waiting.push({ type: "answer", length: copy.log.length, answer: last });
  advance(place);
}

/** H7: a late copy of a call whose answer its client has. */
function isSettled(copy: Copy, call: Request): boolean {
  return !isSend(call) && call.number < (copy.words[call.client]?.below ?? 0);
}

function isAsking({ world, partition }: Place, { by, call }: Request): boolean {
  return partition === 0 && by === null && world.calls[call]!.kind === "ask";
}

function isTransacting({ world, partition }: Place, { by, call }: Request): boolean {
  return partition === 0 && by === null && world.calls[call]!.kind === "transact";
}

function run(place: Place, request: Request): void {
  const copy = copyAt(place);
  const isSplit = isTransacting(place, request) && place.world.rules.splitsTransactions === true;
  const changesOther = isTransacting(place, request) && !isSplit;
  const entry = { ...entryOf(place, request), changesOther };
  commit(place, entry);
  if (isSplit) commit(place, { type: "other", id: newId(place), of: entry.id });
  const last: Answer = { request, outcome: "ok", isDegraded: false, time: 0, commit: entry.id };
  copy.waiting.push({ type: "answer", length: copy.log.length, answer: last });
  advance(place);
}

function entryOf(place: Place, request: Request): RunEntry {
  const { name, call, attempt, end, client, number, settledBelow, sends } = request;
  const ran = { name, call, attempt, end, client, number, settledBelow, sends };
  const copy = copyAt(place);
  if (request.hasConsent && hasRun([...uncommittedRuns(copy), ...copy.kept, ...copy.fork], name))
    place.world.fault ??= `P11 ${name} ran again in a process that holds its first run`;
  return {
    type: "run",
    id: newId(place),
    term: copy.promised,
    changesOther: false,
    ...ran,
  };
}

function newId(place: Place): string {
  const copy = copyAt(place);
  copy.commitCount += 1;
  return `${selfOf(place)}.${copy.commitCount}${place.partition === 0 ? "" : "b"}`;
}

/** Rules 15, 16 and 33: on the whole copy and the fork, and for those who agree. */
function serveDegraded(place: Place, request: Request): void {
  const { rules } = place.world;
  const copy = copyAt(place);
  if (!request.hasConsent && rules.forksWithoutConsent !== true) {
    answer(place, request, "offer");
    return;
  }
  rebase(place);
  const log = rules.forkIgnoresLog === true ? [] : uncommittedRuns(copy);
  if (log.some(({ changesOther }) => changesOther)) answer(place, request, "notRun");
  else if (recalls(place, request, log)) answerDegraded(place, request);
  else if (isSettled(copy, request)) answer(place, request, "indeterminate");
  else if (request.end < watermarkOf(copy)) answer(place, request, "late", { time: timeAt(place) });
  else if (isAsking(place, request) || isTransacting(place, request)) {
    answer(place, request, "notRun");
  } else {
    if (rules.mergesWholeLog === true) for (const entry of log) keep(copy, entry);
    copy.fork.push(entryOf(place, request));
    answerDegraded(place, request);
  }
}

/** Whether the call has run. If its commit is in `log`, the fork keeps it from now on. */
function recalls(place: Place, { name }: Request, log: readonly RunEntry[]): boolean {
  const copy = copyAt(place);
  if (hasRun(copy.fork, name)) return true;
  const known = recordOf(copy, name);
  if (known === undefined) return false;
  const first = log.find(({ id }) => id === known.commit);
  if (first !== undefined && place.world.rules.forgetsFirstRun !== true) keep(copy, first);
  return first !== undefined || isCommitted(copy, known.commit);
}

function answerDegraded(place: Place, request: Request): void {
  place.world.degraded[request.name] = selfOf(place);
  answer(place, request, "ok", { isDegraded: true });
}

function hasRun(entries: readonly Entry[], name: string): boolean {
  return entries.some((entry) => entry.type === "run" && entry.name === name);
}

function maker(place: Place, type: Maker["type"]): Maker {
  return { type, process: selfOf(place), term: copyAt(place).promised };
}

/** The handler that runs here asks the other entity; H8: under a name that it has whenever it runs. */
export function ask(place: Place, to: number): void {
  const turn = copyAt(place).turn!;
  const { request } = turn;
  turn.askCount += 1;
  place.world.requests.push({
    ...request,
    key: `${request.key}/${turn.askCount}@${selfOf(place)}`,
    name: askOf(request.name),
    partition: 1,
    to,
    isForwarded: false,
    isAdmitted: false,
    sends: false,
    by: maker(place, "ask"),
  });
}

export function askOf(name: string): string {
  return `${name}/ask`;
}

/** H9: the primary of the sender delivers what is committed, until a commit takes it out. */
export function deliver(place: Place, entry: RunEntry, to: number): void {
  const { world, node } = place;
  const copy = copyAt(place);
  const byClock = Math.max(world.nodes[node]!.clock, copy.toldTime) + callTicks;
  const end = world.rules.clockEnds === true ? byClock : committedDeliveryDeadline(copy);
  const name = sendOf(entry);
  const before = copy.deliveries[name] ?? { count: 0, end: -1 };
  const count = before.count + 1;
  copy.deliveries[name] = { count, end: Math.max(end, before.end) };
  world.requests.push({
    ...nobody,
    key: `${name}#${count}@${selfOf(place)}`,
    type: "call",
    name,
    end,
    partition: 1,
    to,
    hasConsent: false,
    isForwarded: false,
    isAdmitted: false,
    by: maker(place, "send"),
  });
}

/** Whether it is committed that nobody will begin to deliver this any more. */
export function isOver(copy: Copy, entry: RunEntry): boolean {
  const name = sendOf(entry);
  const at = copy.log.findIndex((other) => other.type === "sent" && other.send === name);
  return at >= 0 && at < copy.committed;
}

/** Tells the target by when the last delivery has ended. */
export function tellOver(place: Place, entry: RunEntry, to: number): void {
  const name = sendOf(entry);
  place.world.requests.push({
    ...nobody,
    key: `over:${name}@${selfOf(place)}`,
    type: "over",
    name,
    end: latestEnd(place, entry),
    partition: 1,
    to,
    hasConsent: false,
    isForwarded: false,
    isAdmitted: false,
    by: null,
  });
}

/** Any deposed primary delivers by a deadline that it knew as committed: no higher than what stands here. */
function latestEnd(place: Place, entry: RunEntry): number {
  const copy = copyAt(place);
  if (place.world.rules.clockEnds !== true) return deliveryDeadlineOf(copy);
  const own = copy.deliveries[sendOf(entry)];
  if (own !== undefined && entry.term === copy.promised) return own.end;
  return place.world.nodes[place.node]!.clock + inheritedTicks;
}

/** H2: the stream carries a watermark, and a delivery deadline where there is something to deliver. */
export function nextTime(
  place: Place,
): { watermark: number; deliveryDeadline: number } | undefined {
  const copy = copyAt(place);
  const { clock } = place.world.nodes[place.node]!;
  const watermark = Math.max(watermarkOf(copy), clock - watermarkTicks);
  const hasOutbox = outboxOf(copy).length > 0;
  const wanted = hasOutbox ? Math.max(clock, copy.toldTime) + deliveryTicks : -1;
  const deliveryDeadline = Math.max(deliveryDeadlineOf(copy), wanted);
  if (watermark === watermarkOf(copy) && deliveryDeadline === deliveryDeadlineOf(copy))
    return undefined;
  return { watermark, deliveryDeadline };
}

export function moveTime(
  place: Place,
  time: { watermark: number; deliveryDeadline: number },
): void {
  commit(place, { type: "time", id: newId(place), ...time });
  advance(place);
}

/** An answer is back at the process that has asked or sent, if that still leads. */
export function onAnswer(place: Place, answered: Answer, maker: Maker): void {
  const copy = copyAt(place);
  if (selfOf(place) !== maker.process || copy.role !== "primary") return;
  if (copy.promised !== maker.term) return;
  if (maker.type === "ask") onAsked(place, answered);
  else onDelivered(place, answered);
}

function onAsked(place: Place, { request, outcome, time }: Answer): void {
  const { world } = place;
  const copy = copyAt(place);
  const { turn } = copy;
  if (turn === null || !request.key.startsWith(`${turn.request.key}/`)) return;
  if (outcome === "indeterminate") return;
  if (outcome === "ok") {
    copy.turn = null;
    if (world.rules.answerFreesAsk === true) {
      world.requests.push({ ...request, key: `free:${request.key}`, type: "over", end: -1 });
    }
    run(place, turn.request);
    return;
  }
  turn.notRunCount += 1;
  if (outcome !== "notRun") cutOff(place, turn, outcome === "late" ? time : undefined);
}

function onDelivered(place: Place, { request, outcome, time }: Answer): void {
  const copy = copyAt(place);
  if (outcome === "late") copy.toldTime = Math.max(copy.toldTime, time);
  const id = `sent ${request.name}`;
  if (outcome !== "ok" || hasEntry(copy, id)) return;
  commit(place, { type: "sent", id, send: request.name });
  advance(place);
}
