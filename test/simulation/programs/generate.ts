/** Draws the program of a seed. The README says which programs are left out, and why. */
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import {
  isLease,
  type Add,
  type Block,
  type Caller,
  type Fault,
  type Job,
  type Program,
  type Source,
  type Step,
} from "./program.ts";

const busyLedgers = ["a", "b", "c"];
const busyDesks = ["w", "x", "y", "z"];
const callers: readonly Caller[] = [
  "client",
  "idempotency key",
  "send",
  "event",
  "timer",
  "onExpire",
  "task",
];
/** An operator retries the work of these, which gives it a new `ctx.callId`. */
const redelivered: ReadonlySet<Caller> = new Set(["send", "event", "timer", "onExpire"]);
/** How many desks may be below a root call. */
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

  pick<T>(values: readonly T[]): T {
    return values[randomBelow(this.#random, values.length)]!;
  }

  several<T>(min: number, max: number, draw: (index: number) => T): T[] {
    return Array.from({ length: this.between(min, max) }, (_, index) => draw(index));
  }
}

export function programOf(seed: number): Program {
  const dice = new Dice(seed);
  const spanMs = dice.pick([50, 400, 1_500]);
  const heads = dice.several(3, 7, (index) => {
    const [name, caller] = [`j${index + 1}`, dice.pick(callers)];
    // Keys expire together, so that their handlers can meet.
    if (caller === "onExpire") return { name, caller, key: `lease-${name}`, startAt: spanMs };
    return { name, caller, key: dice.pick(busyDesks), startAt: dice.between(0, spanMs) };
  });
  const leases = heads.map(({ key }) => key).filter(isLease);
  const jobs = heads.map((head) => new JobWriter(dice, head, [...busyDesks, ...leases]).job());
  const tills = dice.chance(0.5) ? dice.several(2, 8, (index) => tillOf(dice, index, spanMs)) : [];
  return { seed, jobs: [...jobs, ...tills], faults: dice.chance(0.75) ? faultsOf(dice, jobs) : [] };
}

/** A transaction that holds a few busy keys for a while. */
function tillOf(dice: Dice, index: number, spanMs: number): Job {
  const name = `t${index + 1}`;
  const steps = dice.several(1, 3, (place): Step => {
    const common = { tag: `${name}.${place + 1}`, blocks: [[]] };
    if (dice.chance(0.2)) return { ...common, type: "call", key: dice.pick(busyDesks) };
    return { ...common, type: "add", key: dice.pick(busyLedgers), how: "once" };
  });
  steps.push({ type: "sleep", ms: dice.between(10, 150), blocks: [] });
  const startAt = dice.between(0, spanMs + 300);
  return { name, caller: "transaction", key: name, startAt, refuses: false, steps };
}

function faultsOf(dice: Dice, jobs: readonly Job[]): Fault[] {
  let hasCrashed = false;
  return dice.several(1, 3, (index) => {
    // The nodes have no disks, so a second crash could lose what was acknowledged.
    const type = !hasCrashed && dice.chance(0.6) ? "crash" : dice.pick(["pause", "split"] as const);
    hasCrashed ||= type === "crash";
    return {
      type,
      job: index === 0 ? dice.pick(jobs).name : undefined,
      afterMs: dice.between(0, dice.pick([15, 80, 300])),
      ledger: dice.chance(0.25) ? dice.pick(busyLedgers) : undefined,
      forMs: dice.between(500, dice.pick([3_000, 12_000])),
    };
  });
}

type Head = Pick<Job, "name" | "caller" | "key" | "startAt">;

/** Draws the steps of one root call. */
class JobWriter {
  readonly #dice: Dice;
  readonly #head: Head;
  /** The keys that the job has not called yet. */
  #desks: readonly string[];
  #ledgers: readonly string[] = busyLedgers;
  /** A straight job neither catches nor branches, so it may change a ledger several times. */
  readonly #isStraight: boolean;
  /** Whether the job may be refused for a while, so that it has to be retried. */
  readonly #mayFail: boolean;
  readonly #opensAt: number | undefined;
  readonly #sources: readonly Source[];
  #tagCount = 0;
  #ownLedgerCount = 0;

  constructor(dice: Dice, head: Head, desks: readonly string[]) {
    this.#dice = dice;
    this.#head = head;
    this.#desks = desks.filter((key) => key !== head.key);
    this.#isStraight = dice.chance(0.3);
    this.#mayFail = dice.chance(0.5);
    this.#opensAt = this.#mayFail && dice.chance(0.2) ? this.#soon() : undefined;
    const keepsId = !redelivered.has(head.caller) || !this.#mayFail;
    const draws = ["ctx.now()", "ctx.random()"] as const;
    this.#sources =
      this.#opensAt === undefined ? [...draws, ...(keepsId ? ["ctx.callId" as const] : [])] : [];
  }

  job(): Job {
    const { caller, key } = this.#head;
    const dice = this.#dice;
    const partners =
      isLease(key) && dice.chance(0.6) ? this.#desks.filter(isLease).slice(0, 1) : [];
    const steps = [
      ...partners.map((partner) => this.#call(partner, depthMax)),
      ...this.#block(key, 0, 3),
    ];
    if (dice.chance(0.6)) steps.push(this.#sleep());
    // Nothing is kept of a timer that calls `ctx.fail`.
    const refuses = caller !== "timer" && caller !== "onExpire" && dice.chance(0.5);
    return { ...this.#head, refuses, opensAt: this.#opensAt, steps };
  }

  /** @param depth how many calls and other blocks surround the block */
  #block(desk: string, depth: number, countMax = 2): Step[] {
    return this.#dice.several(1, countMax, () => this.#steps(desk, depth)).flat();
  }

  #steps(desk: string, depth: number): Step[] {
    const dice = this.#dice;
    const simple = ["add", "add", "sleep", "start", "wait"] as const;
    const nested = ["call", "call", "call", "parallel", "parallel", "fan", "fan"] as const;
    const catching = this.#isStraight
      ? (["twice"] as const)
      : (["try", "try", "try", "if", "if"] as const);
    const inner = (): Step[] => this.#block(desk, depth + 1);
    switch (dice.pick(depth < depthMax ? [...simple, ...nested, ...catching] : simple)) {
      case "add":
        return [this.#add()];
      case "twice":
        return Array<Step>(2).fill(this.#add({ value: undefined }));
      case "sleep":
        return [this.#sleep()];
      case "wait":
        if (this.#mayFail && dice.chance(0.5)) return [this.#refused()];
        return [
          this.#add({
            how: "poll",
            opensAt: dice.chance(0.2) ? dice.between(10_000, 16_000) : this.#soon(),
          }),
        ];
      case "start":
        return [isLease(desk) ? this.#add() : this.#start()];
      case "call":
        return [this.#desks.length === 0 ? this.#add() : this.#call(dice.pick(this.#desks), depth)];
      case "parallel":
        return [
          {
            type: "parallel",
            blocks: dice.several(2, 3, () => [
              this.#add({ holdMs: dice.between(1, 40) }),
              ...inner(),
            ]),
          },
        ];
      case "fan":
        return [this.#fan()];
      case "if": {
        const isOpen = `await run.isOpen(${this.#soon()})`;
        const tests = this.#opensAt === undefined ? ["last % 2 === 0", isOpen] : [isOpen];
        if (this.#sources.length > 0) tests.push("ctx.random() < 0.5");
        return [{ type: "if", test: dice.pick(tests), blocks: [inner(), inner()] }];
      }
      case "try": {
        const undone = dice.several(1, 2, () =>
          this.#add({ how: dice.pick(["once", "once", "retry"]) }),
        );
        if (dice.chance(0.25))
          return [{ type: "try", goesOn: true, blocks: [undone, [this.#refused()]] }];
        const risky = this.#mayFail && dice.chance(0.6) ? [this.#refused()] : this.#risky(depth);
        return [{ type: "try", goesOn: false, blocks: [undone, risky] }];
      }
    }
  }

  /** Branches on keys of their own. Their first calls end in any order, and their second are slow. */
  #fan(): Step {
    const dice = this.#dice;
    const value = this.#value();
    const branch = (): Block => [
      this.#add({
        key: this.#ownLedger(),
        how: "once",
        value: undefined,
        holdMs: dice.between(1, 20),
      }),
      this.#add({ key: this.#ownLedger(), how: "once", value, holdMs: dice.between(50, 300) }),
    ];
    return { type: "parallel", blocks: dice.several(3, 4, branch) };
  }

  /** Calls that fail only by contention or a fault. None of them goes on beside the `catch`. */
  #risky(depth: number): Block {
    if (this.#desks.length === 0 || this.#dice.chance(0.4)) return [this.#add({ how: "once" })];
    return [this.#call(this.#dice.pick(this.#desks), depth)];
  }

  #add(fixed: Partial<Add> = {}): Step {
    const dice = this.#dice;
    return {
      type: "add",
      tag: this.#tag(),
      key: fixed.key ?? this.#ledger(),
      how: this.#isStraight ? "once" : dice.pick(["once", "once", "retry", "retry", "optional"]),
      value: this.#value(),
      holdMs: dice.chance(0.3) ? dice.between(1, 60) : undefined,
      blocks: [],
      ...fixed,
    };
  }

  #refused(): Step {
    return this.#add({ how: "once", opensAt: this.#soon() });
  }

  #call(key: string, depth: number): Step {
    this.#desks = this.#desks.filter((other) => other !== key);
    const block = depth < depthMax ? this.#block(key, depth + 1) : [];
    return { type: "call", tag: this.#tag(), key, value: this.#value(), blocks: [block] };
  }

  #start(): Step {
    const dice = this.#dice;
    const tag = this.#tag().replace(".", "_");
    const work: Step = {
      type: "add",
      tag: `${tag}.1`,
      key: dice.pick(busyLedgers),
      how: "once",
      blocks: [],
    };
    const told = this.#sources.length > 0 && dice.chance(0.6) ? [this.#add({ value: "id" })] : [];
    return { type: "start", tag, how: dice.pick(["timer", "task"]), blocks: [[work], told] };
  }

  #sleep(): Step {
    return { type: "sleep", ms: this.#dice.between(5, 250), blocks: [] };
  }

  #ledger(): string {
    const dice = this.#dice;
    if (this.#ledgers.length === 0 || dice.chance(0.2)) return this.#ownLedger();
    const key = dice.pick(this.#ledgers);
    if (!this.#isStraight) this.#ledgers = this.#ledgers.filter((other) => other !== key);
    return key;
  }

  #ownLedger(): string {
    return `${this.#head.name}-${++this.#ownLedgerCount}`;
  }

  #value(): Source | undefined {
    return this.#sources.length > 0 && this.#dice.chance(0.4)
      ? this.#dice.pick(this.#sources)
      : undefined;
  }

  #tag(): string {
    return `${this.#head.name}.${++this.#tagCount}`;
  }

  #soon(): number {
    return this.#head.startAt + this.#dice.between(100, this.#dice.pick([800, 4_000]));
  }
}
