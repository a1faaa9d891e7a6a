/** The calls to claim keys and to their candidates. All are safe to repeat, so none is recorded. */
import { stricterAcks } from "../../model/acks.ts";
import { plainMetadataWith, type CallMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { SeenPosition } from "../../model/log-position.ts";
import type { Value } from "../../model/value.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Bid, Pointer, Standing } from "./rules.ts";

export interface Requests {
  /** Reads a claim key. */
  "(claim-read)": (input: null) => Pointer | null;
  /** Writes a claim key, or returns the pointer that is in the way. */
  "(claim-bid)": (input: Bid) => Pointer | null;
  /** Gives a claim key the result of its review. */
  "(claim-settle)": (input: { readonly ticket: string; readonly isFree: boolean }) => null;
  /** Asks a candidate about the id of a claim, without waiting for its handlers. */
  "(claim-peek)": (id: string) => Standing;
  /** Asks whether a running handler or a transaction is about to commit a claim on the candidate. */
  "(claim-pending)": (id: string) => boolean;
  /** Asks a candidate while none of its handlers runs. */
  "(claim-check)": (id: string) => Standing;
  /** Like `(claim-check)`, but frees an expired candidate by deleting it. */
  "(claim-contest)": (id: string) => Standing;
}

export interface Asking {
  readonly runtime: Runtime;
  /** When whoever waits for the answer gives up, on the monotonic clock. */
  readonly deadlineAt: number;
  readonly metadata?: Partial<CallMetadata>;
  /** Adds the positions that the answer reflects to a session. */
  readonly noteSeen?: ((seen: readonly SeenPosition[]) => void) | undefined;
}

/** Requests end this long before the deadline, so that the caller learns why they failed. */
const marginMs = 500;

export function request<N extends keyof Requests>(
  { runtime: { caller, values, platform }, deadlineAt, metadata, noteSeen }: Asking,
  target: EntityName,
  operation: N,
  input: Parameters<Requests[N]>[0],
): Promise<ReturnType<Requests[N]>> {
  const remainingMs = Math.min(deadlineAt - platform.clock.now(), limits.deadlineMsMax);
  // A candidate's answer counts only if a majority then confirms its primary. So does any answer in a session.
  const mayBeStale = operation === "(claim-read)" && metadata?.inSession !== true;
  const readFrom = mayBeStale ? "primary" : "linearizable";
  const { functionName, key } = splitEntityName(target);
  const call = {
    functionName,
    key,
    operation,
    isQuery: true,
    input: values.encode(input as Value),
    metadata: plainMetadataWith({ ...metadata, readFrom, whenSplit: "refuse" }),
    timeoutMs: Math.max(1, remainingMs - Math.min(marginMs, remainingMs / 4)),
    numbers: { settled: 0 },
    isRetry: false,
    session: undefined,
  } as const;
  return new Promise((resolve, reject) => {
    caller.call(call, (end) => {
      if (end.type !== "ok") return reject(anonymous(end.error));
      if (end.seen !== undefined) noteSeen?.(end.seen);
      resolve(values.decode(end.value) as ReturnType<Requests[N]>);
    });
  });
}

/** Makes a turn's answer wait for a majority, whatever `acks` says. */
export function awaitMajority(turn: Turn): void {
  turn.acks = stricterAcks(turn.acks, "majority");
}

/** Like `awaitMajority`, on disk where there are disks, because another partition acts on the answer. */
export function awaitDisks(turn: Turn): void {
  turn.acks = "kept";
}

export function contended(): LatticeError {
  return new LatticeError("aborted", "another call may be claiming the same value: try again");
}

/** Replaces the error of a request, which would reveal the candidate. */
function anonymous({ code, retryAfterMs = marginMs }: LatticeError): LatticeError {
  if (code === "aborted") return contended();
  const isOverloaded = code === "overloaded";
  const why = isOverloaded
    ? "a node is overloaded or short of memory"
    : "a key that it depends on has no majority of its owners, or is busy";
  return new LatticeError(
    isOverloaded ? code : "unavailable",
    `a unique value cannot be checked, because ${why}: try again later`,
    { retryAfterMs: isOverloaded ? retryAfterMs : marginMs },
  );
}
