/** A generated program as plain data: what users' handlers do, who calls them, and what goes wrong. */

/** An expression whose value a handler passes on. `id` is that of the timer or task just started. */
export type Source =
  "ctx.now()" | "ctx.random()" | "Date.now()" | "Math.random()" | "ctx.callId" | "id";

/** A call of a handler. Here and elsewhere, a `key` is written as `function/key`. */
export interface Call {
  readonly tag: string;
  readonly key: string;
  readonly value?: Source | undefined;
  /** The caller gives up after this time. */
  readonly limit?: { readonly by: "timeoutMs" | "abortMs"; readonly ms: number } | undefined;
}

/** A statement of a handler. `blocks` are the lists of statements that it contains. */
export type Step = { readonly blocks: readonly Block[] } & (
  | /** Leaves one effect on a key, which takes `holdMs` to answer. */
    (Call & { readonly type: "add"; readonly holdMs?: number | undefined })
    /** Runs its block in a handler of another key. */
  | (Call & { readonly type: "call" })
  /** Counts the effects of some keys, and leaves one more on `key`, which is among them. */
  | {
      readonly type: "book";
      readonly tag: string;
      readonly key: string;
      readonly how: "total" | "find" | "add, then total" | "queryMany";
    }
  /** Asks a key again and again, until a client has changed it at `opensAt`. */
  | {
      readonly type: "poll";
      readonly key: string;
      readonly by: "query" | "handler";
      readonly opensAt: number;
    }
  /** Refuses or throws: always, or until the clock shows `opensAt`. */
  | {
      readonly type: "fail";
      readonly how: "refusal" | "bug";
      readonly clock: "ctx.now()" | "Date.now()";
      readonly opensAt?: number | undefined;
    }
  | { readonly type: "sleep"; readonly ms: number }
  | { readonly type: "parallel" }
  /** Runs one of its two blocks. */
  | { readonly type: "if"; readonly test: string }
  /** Runs its first block, and after any error its second. */
  | { readonly type: "try" }
  /** Starts its first block as new work called `tag`, and then runs the second, which knows the `id`. */
  | {
      readonly type: "start";
      readonly tag: string;
      readonly key: string;
      readonly how: "timer" | "task" | "send";
    }
);
export type Block = readonly Step[];

export type Caller =
  "client" | "idempotency key" | "send" | "event" | "timer" | "onExpire" | "task";

/** A root call. Its name begins the tags of its effects. */
export interface Job {
  readonly name: string;
  readonly caller: Caller;
  readonly key: string;
  readonly startAt: number;
  readonly steps: Block;
}

export interface Fault {
  readonly type: "crash" | "pause" | "split";
  /** It strikes `afterMs` after this job has begun a run, or without a name, any job. */
  readonly job: string | undefined;
  readonly afterMs: number;
  /** It strikes the primary of this key, or without one, of that job's key. */
  readonly key: string | undefined;
  readonly forMs: number;
}

/** All times count milliseconds from the program's start. */
export interface Program {
  readonly seed: number;
  readonly jobs: readonly Job[];
  /** They strike one after another. */
  readonly faults: readonly Fault[];
}

/** The steps of a block, at any depth. */
export function stepsIn(block: Block): Step[] {
  return block.flatMap((step) => [step, ...step.blocks.flatMap(stepsIn)]);
}

/** The name of a key's function, and the key without it. */
export function partsOf(key: string): [name: string, key: string] {
  return key.split("/") as [string, string];
}

/** Whether a key is a desk that expires. */
export function isLease(key: string): boolean {
  return key.startsWith("desk/lease-");
}
