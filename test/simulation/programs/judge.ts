/** Compares the effects that a program has left with what its handlers have reported. */
import { isDeepStrictEqual } from "node:util";
import { stepsIn, type Block, type Job, type Program } from "./program.ts";

export const promises = {
  exact: "work that succeeds has had exactly the effects that it reports",
  once: "no effect happens twice, and none is undone twice",
  reply: "a reply agrees with what was committed",
  callId: "a call has the same ctx.callId in every run, and no other call has it",
  succeeds: "once the faults stop, all work that can succeed does",
  runs: "the cluster throws nothing at the test, and leaves no rejection unhandled",
} as const;

export interface Violation {
  readonly promise: keyof typeof promises;
  readonly detail: string;
}

export type Passed = string | number | null;

/** An effect that a handler believes it has had. */
export type Claim = {
  readonly tag: string;
  readonly value: Passed;
  /** The place that the ledger has answered with. */
  readonly place?: number;
  /** The call has failed, and may have happened or not. */
  readonly isUnknown?: true;
};

/** A change that a key has committed. */
export type Effect = {
  readonly tag: string;
  readonly key: string;
  /** An undo has -1. */
  readonly amount: number;
  readonly value: Passed;
  /** Its position among the effects of its key. */
  readonly place: number;
  /** What a desk's handler has reported, of itself and of the desks that it has called. */
  readonly report?: readonly Claim[];
};

export interface History {
  readonly effects: readonly Effect[];
  /** What the clients of jobs were told in the end. */
  readonly replies: ReadonlyMap<string, readonly Claim[] | "failed" | "unknown">;
  /** The jobs of which a handler has failed, so that a later run may have been a retry. */
  readonly retried: ReadonlySet<string>;
  /** The jobs that the operator has retried. */
  readonly redelivered: ReadonlySet<string>;
  /** Each `ctx.callId` that a ledger has seen, as an outside service would. */
  readonly callIds: readonly {
    readonly tag: string;
    readonly value: Passed;
    readonly id: string;
  }[];
  /** The keys that did not answer in the end. */
  readonly silent: readonly string[];
}

/** The root call of an effect. */
export function rootOf(tag: string): string {
  return tag.split(".")[0]!;
}

export function judge(program: Program, history: History): Violation[] {
  // An operator's retry has a new `ctx.callId`, so the calls that pass it on are new ones.
  const jobs = program.jobs.filter(
    ({ name, steps }) =>
      !history.redelivered.has(name) ||
      !stepsIn(steps).some((step) => "value" in step && step.value === "ctx.callId"),
  );
  const works = jobs.flatMap((job) => [
    job,
    ...stepsIn(job.steps).flatMap((step) =>
      step.type === "start"
        ? [{ ...job, name: step.tag, caller: step.how, steps: step.blocks[0]! }]
        : [],
    ),
  ]);
  return [
    ...works.flatMap((work) => [
      ...judgeEffects(work, history),
      ...judgeReply(work, history),
      ...judgeIds(work, history),
    ]),
    ...unfinished(program, history.effects).map((name) =>
      broken("succeeds", `${name} has not succeeded`),
    ),
    ...history.silent.map((key) => broken("succeeds", `${key} does not answer`)),
  ];
}

/** The names of the work that has to succeed, and has not yet. */
export function unfinished({ jobs, faults }: Program, effects: readonly Effect[]): string[] {
  const steps = jobs.flatMap((job) => stepsIn(job.steps));
  const isClosed = [...jobs, ...steps].some((one) => "opensAt" in one && one.opensAt !== undefined);
  // Nobody repeats a client's call, so a fault, a refusal, a key that polls or a circle of expiries may end it.
  const expiring = jobs.filter(({ caller }) => caller === "onExpire");
  const isCalm = faults.length === 0 && !isClosed && expiring.length < 2;
  const owed = jobs.filter(
    ({ caller }) => isCalm || (caller !== "client" && caller !== "transaction"),
  );
  const claimed = effects.flatMap(({ report = [] }) => report.map(({ tag }) => tag));
  const names = new Set([
    ...owed.map(({ name }) => name),
    ...claimed.filter((tag) => tag === rootOf(tag)),
  ]);
  return [...names].filter((name) => !effects.some(({ tag }) => tag === name));
}

function* judgeEffects(
  { name, caller, steps }: Job,
  { effects, retried }: History,
): Generator<Violation> {
  const tags = [name, ...tagsIn(steps)];
  const report = effects.find(({ tag }) => tag === name)?.report;
  const all = retried.has(name) ? stepsIn(steps) : [];
  // A retry runs live. So it may take another branch, or be granted what an earlier run went on without.
  const branched = all.flatMap((step) => (step.type === "if" ? step.blocks.flatMap(tagsIn) : []));
  const forgone = all.flatMap((step) =>
    step.type === "try" && step.goesOn ? step.blocks.flatMap(tagsIn) : [],
  );
  for (const tag of new Set(tags)) {
    const own = effects.filter((effect) => effect.tag === tag);
    const count = own.reduce((sum, { amount }) => sum + amount, 0);
    const claims = report?.filter((claim) => claim.tag === tag) ?? [];
    const sure = claims.filter(({ isUnknown }) => isUnknown === undefined);
    const found = `${tag} counts ${count} (${own.map(({ amount }) => (amount > 0 ? "+" : "-")).join("")})`;
    if (count < 0 || count > tags.filter((other) => other === tag).length)
      yield broken("once", found);
    else if (report === undefined) {
      if (caller === "transaction" && count > 0)
        yield broken("exact", `${found}, but ${name} has not committed`);
    } else if (tag !== name && !forgone.includes(tag)) {
      // Started work that is still missing is not lost, but unfinished.
      const isMissing = count < sure.length && tag !== rootOf(tag);
      if (isMissing || (count > claims.length && !branched.includes(tag)))
        yield broken("exact", `${found}, but ${name} reports ${sure.length}`);
      else if (count > 0) {
        const wrong = sure.find((claim) => !own.some((effect) => isAsClaimed(effect, claim)));
        if (wrong)
          yield broken("exact", `${name} reports ${JSON.stringify(wrong)}, which no key has`);
      }
    }
  }
}

function isAsClaimed({ amount, value, place }: Effect, claim: Claim): boolean {
  return amount > 0 && value === claim.value && place === (claim.place ?? place);
}

function* judgeReply({ name }: Job, { effects, replies }: History): Generator<Violation> {
  const reply = replies.get(name) ?? "unknown";
  const report = effects.find(({ tag }) => tag === name)?.report ?? "failed";
  if (reply !== "unknown" && !isDeepStrictEqual(reply, report))
    yield broken(
      "reply",
      `${name} was told ${JSON.stringify(reply)}, but is ${JSON.stringify(report)}`,
    );
}

function* judgeIds(
  { name, steps }: Job,
  { callIds, retried, effects }: History,
): Generator<Violation> {
  // In a loop, each attempt is a call of its own.
  const adds = stepsIn(steps).flatMap((step) =>
    step.type === "add" && step.how === "once" ? [step.tag] : [],
  );
  for (const tag of new Set(adds.filter((one) => rootOf(one) === name))) {
    const own = callIds.filter((call) => call.tag === tag);
    const ids = new Set(own.filter(({ value }) => value === own[0]!.value).map(({ id }) => id));
    const callCount = Math.max(
      adds.filter((other) => other === tag).length,
      effects.filter((effect) => effect.tag === tag).length,
    );
    if (!retried.has(name) && ids.size > callCount)
      yield broken("callId", `${tag} had ${ids.size} ids`);
    const twin = callIds.find((call) => call.tag !== tag && ids.has(call.id));
    if (twin) yield broken("callId", `${tag} had the id of ${twin.tag}`);
  }
}

/** The tag of each effect that a block may have. Work that it starts counts as one effect. */
function tagsIn(block: Block): string[] {
  return block.flatMap((step) => [
    ...("tag" in step ? [step.tag] : []),
    ...step.blocks.slice(step.type === "start" ? 1 : 0).flatMap(tagsIn),
  ]);
}

function broken(promise: Violation["promise"], detail: string): Violation {
  return { promise, detail };
}
