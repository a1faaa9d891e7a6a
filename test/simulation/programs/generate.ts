/** Draws the program of a seed. Each of its jobs can succeed in the end. */
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import {
  isLease,
  type Block,
  type Caller,
  type Fault,
  type Job,
  type Program,
  type Source,
  type Step,
} from "./program.ts";

const busyLedgers = ["ledger/a", "ledger/b", "ledger/c", "cart/a", "tally/a"];
const busyDesks = ["desk/w", "desk/x", "desk/y", "desk/z"];
const callers: readonly Caller[] = [
  "client",
  "idempotency key",
  "send",
  "event",
  "timer",
  "onExpire",
  "task",
];
/** How many calls and other blocks may surround a step. */
const depthMax = 2;

class Dice {
  readonly #random: Random;

  constructor(seed: number) {
    this.#random = seededRandom(seed, "program");
  }

  chance(share: number): boolean {
    return this.#random() < share;
  }

  between(min: number, max: number): number {
    return min + randomBelow(this.#random, max - min + 1);
  }

  pick<const T>(values: readonly T[]): T {
    return values[randomBelow(this.#random, values.length)]!;
  }

  several<T>(min: number, max: number, draw: (index: number) => T): T[] {
    return Array.from({ length: this.between(min, max) }, (_, index) => draw(index));
  }
}

type Head = Omit<Job, "steps">;

export function programOf(seed: number): Program {
  const dice = new Dice(seed);
  const spanMs = dice.pick([50, 400, 1_500, 4_000]);
  const heads = dice.several(3, 7, (index) => headOf(dice, `j${index + 1}`, spanMs));
  const desks = [...busyDesks, ...heads.map(({ key }) => key).filter(isLease)];
  const tills = dice.several(0, dice.pick([0, 5]), (index): Head => {
    const name = `t${index + 1}`;
    return { name, caller: "client", key: `till/${name}`, startAt: dice.between(0, spanMs + 300) };
  });
  const jobs = [...heads, ...tills].map((head) => new JobWriter(dice, head, desks).job());
  return { seed, jobs, faults: dice.chance(0.75) ? faultsOf(dice, jobs) : [] };
}

function headOf(dice: Dice, name: string, spanMs: number): Head {
  const caller = dice.pick(callers);
  // Keys expire together, so that their handlers can meet.
  if (caller === "onExpire") return { name, caller, key: `desk/lease-${name}`, startAt: spanMs };
  const head = { name, caller, key: dice.pick(busyDesks), startAt: dice.between(0, spanMs) };
  if (dice.chance(0.5)) return head;
  if (caller === "send") return { ...head, key: `clerk/${name}` };
  return caller === "client" || caller === "idempotency key" ? { ...head, key: "kiosk/k" } : head;
}

function faultsOf(dice: Dice, jobs: readonly Job[]): Fault[] {
  // The first fault strikes early, so that there is work left for the others.
  const earlyAt = Math.min(...jobs.map(({ startAt }) => startAt)) + 500;
  return dice.several(1, 4, (index) => ({
    type: dice.pick(["crash", "crash", "crash", "pause", "split"]),
    job: index === 0 ? dice.pick(jobs.filter(({ startAt }) => startAt <= earlyAt)).name : undefined,
    afterMs: dice.between(0, dice.pick([15, 80, 300])),
    key: dice.chance(0.25) ? dice.pick(busyLedgers) : undefined,
    forMs: dice.between(100, dice.pick([500, 500, 3_000, 3_000, 12_000])),
  }));
}

/** Where a step stands. */
interface Scope {
  /** The key of its handler, and then the keys that wait for that handler. */
  readonly keys: readonly string[];
  /** How many calls and other blocks surround it. */
  readonly depth: number;
  /** Whether its handler may sleep beside it, which would release what it has read. */
  readonly isParallel: boolean;
}

function inside(scope: Scope, changes: Partial<Scope> = {}): Scope {
  return { ...scope, depth: scope.depth + 1, ...changes };
}

/** Draws the steps of one root call. */
class JobWriter {
  readonly #dice: Dice;
  readonly #head: Head;
  readonly #desks: readonly string[];
  /** Two of the styles keep their calls' ids: one never branches, and one draws nothing from `ctx`. */
  readonly #style: "straight" | "plain" | "wild";
  /** A handler that is wrapped in `transaction` can catch only refusals, and cannot poll. */
  readonly #isWrapped: boolean;
  /** Whether the job may fail for a while, so that it has to be retried. */
  readonly #mayFail: boolean;
  /** A search misses the bookings of its own job, so a job books once. */
  #hasBooked = false;
  #tagCount = 0;

  constructor(dice: Dice, head: Head, desks: readonly string[]) {
    this.#dice = dice;
    this.#head = head;
    this.#desks = desks;
    this.#style = dice.pick(["straight", "plain", "wild", "wild"]);
    this.#isWrapped = head.key.startsWith("till/");
    this.#mayFail = dice.chance(0.4);
  }

  job(): Job {
    const dice = this.#dice;
    const { key } = this.#head;
    const scope = { keys: [key], depth: this.#isWrapped ? 1 : 0, isParallel: false };
    const partners = this.#desks.filter((other) => isLease(key) && isLease(other) && other !== key);
    const steps = this.#block(scope, 3);
    if (partners.length > 0 && dice.chance(0.6)) steps.unshift(this.#call(scope, partners[0]));
    if (this.#mayFail && dice.chance(0.5)) steps.push(this.#closed(scope));
    if (dice.chance(0.6)) steps.push(this.#sleep());
    return { ...this.#head, steps };
  }

  #block(scope: Scope, countMax = 2): Step[] {
    return this.#dice.several(1, countMax, () => this.#steps(scope)).flat();
  }

  #steps(scope: Scope): Step[] {
    const dice = this.#dice;
    const simple = ["add", "add", "add", "twice", "book", "sleep", "start", "wait"] as const;
    const calls = ["call", "call", "call", "call"] as const;
    const forks = ["parallel", "parallel", "try", "try", "try", "try", "if", "if"] as const;
    const nested = this.#style === "straight" ? calls : [...calls, ...forks];
    switch (dice.pick(scope.depth < depthMax ? [...simple, ...nested] : simple)) {
      case "add":
        return [this.#add()];
      case "twice":
        return Array<Step>(2).fill(this.#add());
      case "book":
        return [this.#hasBooked || scope.isParallel ? this.#add() : this.#book()];
      case "sleep":
        return [this.#sleep()];
      case "start":
        return [this.#start(scope)];
      case "wait":
        if (this.#mayFail) return [this.#closed(scope)];
        return [this.#isWrapped || dice.chance(0.5) ? this.#sleep() : this.#poll()];
      case "call":
        return [this.#call(scope)];
      case "parallel": {
        const branch = (): Block => this.#block(inside(scope, { isParallel: true }));
        return [{ type: "parallel", blocks: dice.several(2, 3, branch) }];
      }
      case "try":
        return [{ type: "try", blocks: [[this.#risky(scope)], this.#block(inside(scope), 1)] }];
      case "if": {
        const blocks = [this.#block(inside(scope)), this.#block(inside(scope))];
        return [{ type: "if", test: this.#test(), blocks }];
      }
    }
  }

  #test(): string {
    const dice = this.#dice;
    const options = dice.pick(["", "", ', { readFrom: "primary" }', ', { readFrom: "any" }']);
    const query = `(await run.count("${dice.pick(busyLedgers)}"${options})) % 2 === 0`;
    const tests = [query, query, "Math.random() < 0.5", "Math.floor(Date.now()) % 2 === 0"];
    return dice.pick(this.#style === "wild" ? [...tests, "ctx.random() < 0.5"] : tests);
  }

  /** A call that is likely to fail after it has had effects. */
  #risky(scope: Scope): Step {
    const dice = this.#dice;
    const ends = ["refusal", "refusal", "bug", "timeoutMs", "abortMs", "deadline"] as const;
    const end = this.#isWrapped ? "refusal" : dice.pick(ends);
    if (end === "deadline") return this.#call(scope, `errand/${this.#tag()}`, [this.#sleep()]);
    if (end === "timeoutMs" || end === "abortMs") {
      const call = dice.chance(0.3) ? this.#add() : this.#call(scope, undefined, [this.#sleep()]);
      return { ...call, limit: { by: end, ms: dice.between(1, dice.pick([10, 150])) } };
    }
    return this.#call(scope, undefined, [
      { type: "fail", how: end, clock: "Date.now()", blocks: [] },
    ]);
  }

  #add(): Step & { type: "add" } {
    const dice = this.#dice;
    const tag = this.#tag();
    const key = dice.chance(0.25) ? `ledger/${tag}` : dice.pick(busyLedgers);
    const holdMs = dice.chance(0.3) ? dice.between(1, 60) : undefined;
    return { type: "add", tag, key, value: this.#value(), holdMs, blocks: [] };
  }

  /** @param last the steps with which the called handler ends */
  #call(scope: Scope, key = this.#callee(scope), last: Block = []): Step & { type: "call" } {
    const block = this.#block(inside(scope, { keys: [key, ...scope.keys], isParallel: false }));
    const blocks = [[...block, ...last]];
    return { type: "call", tag: this.#tag(), key, value: this.#value(), blocks };
  }

  #callee({ keys }: Scope): string {
    if (this.#dice.chance(0.15)) return `clerk/${this.#tag()}`;
    return this.#dice.pick(this.#desks.filter((key) => !keys.includes(key)));
  }

  #book(): Step {
    this.#hasBooked = true;
    const tag = this.#tag();
    const how = this.#dice.pick(["total", "find", "add, then total", "queryMany"]);
    const key = how === "queryMany" ? `ledger/rota-${this.#dice.between(1, 2)}` : `seat/${tag}`;
    return { type: "book", tag, key, how, blocks: [] };
  }

  #poll(): Step {
    const dice = this.#dice;
    // A few polls outlast the handler's deadline.
    const opensAt = this.#soon() + (dice.chance(0.05) ? 9_000 : 0);
    const by = dice.pick(["query", "handler"]);
    return { type: "poll", key: `ledger/gate-${this.#tag()}`, by, opensAt, blocks: [] };
  }

  #closed({ keys }: Scope): Step {
    const dice = this.#dice;
    // Timers only throw. A refusal would be kept and retried in the same way.
    const isTimer = keys.length === 1 && ["timer", "onExpire"].includes(this.#head.caller);
    return {
      type: "fail",
      how: isTimer || dice.chance(0.4) ? "bug" : "refusal",
      clock: this.#style === "plain" || dice.chance(0.5) ? "Date.now()" : "ctx.now()",
      opensAt: this.#soon(),
      blocks: [],
    };
  }

  #start({ keys, depth }: Scope): Step {
    const dice = this.#dice;
    const own = keys[0]!;
    // A function without state starts nothing.
    if (own.startsWith("clerk/")) return this.#add();
    const tag = this.#tag().replace(".", "_");
    const how = busyDesks.includes(own) ? dice.pick(["timer", "task", "send"]) : "send";
    const key = how === "send" ? dice.pick([`clerk/${tag}`, dice.pick(busyDesks)]) : own;
    const head = { name: tag, caller: how, key, startAt: this.#head.startAt };
    const scope = { keys: [key], depth: depth + 1, isParallel: false };
    const work = depth > depthMax ? [] : new JobWriter(dice, head, this.#desks).#block(scope, 1);
    const isTold = how !== "send" && this.#style === "wild" && dice.chance(0.6);
    const told: Block = isTold ? [{ ...this.#add(), value: "id" }] : [];
    return { type: "start", tag, key, how, blocks: [work, told] };
  }

  #sleep(): Step {
    return { type: "sleep", ms: this.#dice.between(5, 200), blocks: [] };
  }

  #value(): Source | undefined {
    const sources: Source[] = ["ctx.callId"];
    if (this.#style !== "plain") sources.push("ctx.now()", "ctx.random()");
    if (this.#style === "wild") sources.push("Date.now()", "Math.random()");
    return this.#dice.chance(0.1 * sources.length) ? this.#dice.pick(sources) : undefined;
  }

  #tag(): string {
    return `${this.#head.name}.${++this.#tagCount}`;
  }

  #soon(): number {
    return this.#head.startAt + this.#dice.between(100, this.#dice.pick([800, 800, 3_000]));
  }
}
