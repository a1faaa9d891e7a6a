/** A generated program as plain data: what users' handlers do, who calls them, and what goes wrong. */

/** An expression whose value a handler passes on. `id` is that of the timer or task just started. */
export type Source = "ctx.now()" | "ctx.random()" | "ctx.callId" | "id";

/** A call that leaves one effect on a ledger. */
export interface Add {
  readonly type: "add";
  readonly tag: string;
  readonly key: string;
  /** Whether the handler calls once, repeats retryable errors, polls, or goes on after any error. */
  readonly how: "once" | "retry" | "poll" | "optional";
  readonly value?: Source | undefined;
  /** The ledger takes this long to answer. */
  readonly holdMs?: number | undefined;
  /** Before this time the ledger refuses, or tells a poll no. */
  readonly opensAt?: number | undefined;
}

/** A statement of a handler. `blocks` are the lists of statements that it contains. */
export type Step = { readonly blocks: readonly Block[] } & (
  | Add
  | { readonly type: "sleep"; readonly ms: number }
  /** Runs its block in a handler of another desk. */
  | {
      readonly type: "call";
      readonly tag: string;
      readonly key: string;
      readonly value?: Source | undefined;
    }
  | { readonly type: "parallel" }
  /** Runs one of its two blocks. */
  | { readonly type: "if"; readonly test: string }
  /** Runs both blocks, and undoes the first after an error. If it `goesOn`, it swallows a refusal. */
  | { readonly type: "try"; readonly goesOn: boolean }
  /** Starts its first block as new work called `tag`, and then runs the second, which knows the `id`. */
  | { readonly type: "start"; readonly tag: string; readonly how: "timer" | "task" }
);
export type Block = readonly Step[];

export type Caller =
  "client" | "idempotency key" | "send" | "event" | "timer" | "onExpire" | "task" | "transaction";

/** A root call. Its name begins the tags of its effects. */
export interface Job {
  readonly name: string;
  readonly caller: Caller;
  readonly key: string;
  readonly startAt: number;
  /** Whether its handlers pass a refusal on with `ctx.fail`, and not by throwing. */
  readonly refuses: boolean;
  /** The handler reads the time first, and fails in the end if that was before this time. */
  readonly opensAt?: number | undefined;
  readonly steps: Block;
}

export interface Fault {
  readonly type: "crash" | "pause" | "split";
  /** It strikes `afterMs` after this job has begun a run, or without a name, any job. */
  readonly job: string | undefined;
  readonly afterMs: number;
  /** It strikes the primary of this ledger, or without one, of that job's key. */
  readonly ledger: string | undefined;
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

/** Whether the key of a desk is one that expires. */
export function isLease(key: string): boolean {
  return key.startsWith("lease-");
}
