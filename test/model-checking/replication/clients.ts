/** What clients do: they call, try again, fix new ends where nothing can have run, and give up. */
import { callTicks, type Answer, type Call, type Request, type World } from "./world.ts";

export function nameOf(call: number): string {
  return `call ${call}`;
}

export function isOpen({ status }: Call): boolean {
  return status === "new" || status === "open";
}

/** A client begins its calls in the order of their numbers. */
export function mayCall(world: World, index: number): boolean {
  const call = world.calls[index]!;
  const isFirst = world.calls.every(
    (other) =>
      other.client !== call.client || other.number >= call.number || other.status !== "new",
  );
  // With a late end there is nothing to do but to wait for what is still on its way.
  return isFirst && isOpen(call) && call.toldTime < 0 && !world.clients[call.client]!.isAsleep;
}

/** One attempt, to one node. */
export function makeAttempt(world: World, index: number, to: number): void {
  const call = world.calls[index]!;
  if (call.status === "new") {
    call.status = "open";
    call.end = world.clients[call.client]!.clock + callTicks;
  }
  call.attempts.push({ copies: 1, notRun: 0 });
  const attempt = call.attempts.length;
  world.requests.push({
    key: `${index}#${attempt}`,
    type: "call",
    name: nameOf(index),
    call: index,
    attempt,
    end: call.end,
    client: call.client,
    number: call.number,
    settledBelow: settledBelow(world, call.client),
    sends: call.kind === "send",
    partition: 0,
    to,
    hasConsent: call.hasConsent,
    isForwarded: false,
    isAdmitted: false,
    by: null,
  });
}

/** H7: what a client says with each call. */
function settledBelow(world: World, client: number): number {
  const open = world.calls.filter((call) => call.client === client && isOpen(call));
  return Math.min(...open.map(({ number }) => number));
}

/** Somebody on the way has no answer from one node and tries another one. */
export function makeCopy(world: World, request: Request, to: number): void {
  const attempt = world.calls[request.call]!.attempts[request.attempt - 1]!;
  attempt.copies += 1;
  world.requests.push({ ...request, key: `${request.key}'${attempt.copies}`, to });
}

export function receiveAnswer(world: World, answered: Answer): void {
  const { request, outcome, time } = answered;
  const call = world.calls[request.call]!;
  const client = world.clients[call.client]!;
  if (outcome !== "ok" && outcome !== "indeterminate") noteNotRun(world, call, request);
  if (call.status !== "open") return;
  if (outcome === "ok") call.status = "ok";
  if (outcome === "offer" && client.isWilling) call.hasConsent = true;
  if (outcome === "late") call.toldTime = Math.max(call.toldTime, time);
  if (call.toldTime >= 0) renew(world, call);
}

function noteNotRun(world: World, call: Call, { call: index, attempt }: Request): void {
  const made = call.attempts[attempt - 1]!;
  made.notRun += 1;
  if (world.rules.hopSaysNotRun === true) made.notRun = made.copies;
  if (made.notRun === made.copies) world.notRun[`${index}#${attempt}`] = true;
}

/** H6: a new end, under the same number, once it is certain that no earlier attempt can have run. */
function renew(world: World, call: Call): void {
  const hasNotRun = call.attempts.every(({ copies, notRun }) => copies === notRun);
  if (!hasNotRun && world.rules.renewsAnyway !== true) return;
  call.end = call.toldTime + callTicks;
  call.toldTime = -1;
}
