/** Compares the effects that a program has left with what its handlers have reported. */
import { isDeepStrictEqual } from "node:util";
import { stepsIn, type Job, type Program } from "./program.ts";

export const promises = {
  exact: "work that succeeds has had exactly the effects that it reports, and other work none",
  once: "no work takes effect twice",
  isolated: "what a handler has read or searched stays true until it commits",
  reply: "a reply agrees with what was committed",
  callId: "a call has the same ctx.callId in every run, and no other call has it",
  succeeds: "once the faults stop, all work that can succeed does",
  runs: "the cluster throws nothing at the test, and leaves no rejection unhandled",
} as const;

export interface Violation {
  readonly promise: keyof typeof promises;
  readonly detail: string;
}

/** An effect that a handler believes it has had. */
export type Claim = {
  readonly tag: string;
  /** Each run of a handler draws a new stamp, so no effect can stand in for that of another run. */
  readonly stamp: number;
  readonly value: string | number | null;
  /** The effect's position among those of its key, if the key has told it. */
  readonly place?: number;
  /** For a booking: how many others the handler has seen, and among which keys. */
  readonly saw?: { readonly count: number; readonly among: string };
};

/** A change that a key has committed. */
export type Effect = Claim & {
  readonly key: string;
  readonly callId: string | null;
  /** What a generated handler has reported, of itself and of the handlers that it has called. */
  readonly report?: readonly Claim[];
};

export interface History {
  readonly effects: readonly Effect[];
  /** What autonomous keys have answered, also to runs that failed afterward. */
  readonly tallied: readonly Claim[];
  /** What the clients of jobs were told in the end, if they learned the outcome. */
  readonly replies: ReadonlyMap<string, readonly Claim[] | "failed">;
  /** The `ctx.callId` of each run of a handler, as an outside service would see it. */
  readonly callIds: readonly { readonly tag: string; readonly id: string }[];
  /** The tags of the handlers that have called `ctx.fail`. */
  readonly refused: ReadonlySet<string>;
  /** The keys that did not answer when they had to. */
  readonly silent: readonly string[];
}

export function judge(program: Program, history: History): Violation[] {
  return [
    ...judgeEffects(program, history),
    ...judgeBookings(claimsOf(history.effects)),
    ...program.jobs.flatMap((job) => [
      ...judgeJob(job, program, history),
      ...judgeIds(job, history),
    ]),
    ...unfinished(program, history.effects).map((tag) =>
      broken("succeeds", `${tag} has not succeeded`),
    ),
    ...history.silent.map((key) => broken("succeeds", `${key} does not answer`)),
  ];
}

/** The tags of the work that has to succeed, and has not yet. */
export function unfinished({ jobs, faults }: Program, effects: readonly Effect[]): string[] {
  // Nobody repeats a client's call, so a fault, a refusal or a key that polls may end it.
  const waits = jobs.some(({ steps }) => stepsIn(steps).some((step) => "opensAt" in step));
  const owed = jobs.filter(({ caller }) => caller !== "client" || (faults.length === 0 && !waits));
  const started = claimsOf(effects).filter(({ tag }) => isRoot(tag));
  return [
    ...owed.map(({ name }) => name).filter((name) => !effects.some(({ tag }) => tag === name)),
    ...started.filter((claim) => !effects.some(isOf(claim))).map(({ tag }) => tag),
  ];
}

function* judgeEffects({ jobs }: Program, { effects, tallied }: History): Generator<Violation> {
  const claims = claimsOf(effects);
  for (const claim of [...claims, ...tallied]) {
    const [effect, twin] = effects.filter(isOf(claim));
    const { tag, value, place = effect?.place } = claim;
    if (twin) yield broken("once", `${tag} has taken effect twice`);
    else if (effect ? effect.value !== value || effect.place !== place : !isRoot(tag))
      yield broken("exact", `${tag} is reported as ${JSON.stringify(claim)}, which no key has`);
  }
  for (const effect of effects) {
    const { tag, key } = effect;
    if (key.startsWith("tally/") || jobs.some(({ name }) => name === tag)) continue;
    if (!claims.some(isOf(effect)))
      yield broken("exact", `${tag} is on ${key}, but no work that has succeeded reports it`);
    const twin = effects.find((other) => other !== effect && other.callId === effect.callId);
    if (twin && twin.callId !== null && !twin.key.startsWith("tally/"))
      yield broken("callId", `${tag} has the id of ${twin.tag}`);
  }
}

/** Bookings exclude each other, so the first has seen none, the next one, and so on. */
function* judgeBookings(claims: readonly Claim[]): Generator<Violation> {
  const seen = claims.flatMap(({ saw }) => saw ?? []).sort((a, b) => a.count - b.count);
  for (const keys of new Set(seen.map(({ among }) => among))) {
    const counts = seen.filter(({ among }) => among === keys).map(({ count }) => count);
    if (counts.some((count, index) => count !== index))
      yield broken("isolated", `${keys} were booked after counts of ${counts.join(", ")}`);
  }
}

function* judgeJob(
  { name, key }: Job,
  { faults }: Program,
  { effects, replies }: History,
): Generator<Violation> {
  const reports = effects.filter(({ tag }) => tag === name).map(({ report }) => report);
  // A function that serves in a split may run one call on both sides.
  if (
    reports.length > 1 &&
    !(key.startsWith("kiosk/") && faults.some(({ type }) => type !== "crash"))
  )
    yield broken("once", `${name} has taken effect ${reports.length} times`);
  const reply = replies.get(name);
  const outcomes = reports.length > 0 ? reports : ["failed"];
  if (reply !== undefined && !outcomes.some((outcome) => isDeepStrictEqual(outcome, reply)))
    yield broken("reply", `${name} was told ${JSON.stringify(reply)}, not what it has committed`);
}

function* judgeIds(job: Job, { callIds, refused }: History): Generator<Violation> {
  const steps = stepsIn(job.steps);
  // An operator's retry gives a new id to a root that has itself refused.
  const mayRenew = refused.has(job.name) && !["client", "idempotency key"].includes(job.caller);
  const calls = hasSteadyCalls(job, mayRenew) ? steps.filter((step) => "tag" in step) : [];
  const tags = [...(mayRenew ? [] : [job.name]), ...calls.map(({ tag }) => tag)];
  for (const tag of new Set(tags.filter((one) => rootOf(one) === job.name))) {
    const ids = new Set(callIds.filter((call) => call.tag === tag).map(({ id }) => id));
    if (ids.size > tags.filter((other) => other === tag).length)
      yield broken("callId", `${tag} had ${ids.size} ids`);
    const twin = callIds.find((call) => call.tag !== tag && ids.has(call.id));
    if (twin) yield broken("callId", `${tag} had the id of ${twin.tag}`);
  }
}

/**
 * Whether the calls of a job are promised the same ids in each run. They are named by their input
 * until the run draws from `ctx`, and then by their order.
 */
function hasSteadyCalls({ steps }: Job, mayRenew: boolean): boolean {
  const all = stepsIn(steps);
  const changing = ["Date.now()", "Math.random()", "id", ...(mayRenew ? ["ctx.callId"] : [])];
  if (all.some((step) => "value" in step && changing.includes(step.value ?? ""))) return false;
  const draws = /ctx\.(now|random)\(/.test(JSON.stringify(steps));
  return !draws || !all.some(({ type }) => ["if", "try", "parallel"].includes(type));
}

/** All that the root calls which have committed report. */
function claimsOf(effects: readonly Effect[]): Claim[] {
  return effects.flatMap(({ tag, report = [] }) => (isRoot(tag) ? report : []));
}

function isOf(one: Claim): (other: Claim) => boolean {
  return (other) => other.stamp === one.stamp && other.tag === one.tag;
}

function rootOf(tag: string): string {
  return tag.split(".")[0]!;
}

function isRoot(tag: string): boolean {
  return !tag.includes(".");
}

function broken(promise: Violation["promise"], detail: string): Violation {
  return { promise, detail };
}
