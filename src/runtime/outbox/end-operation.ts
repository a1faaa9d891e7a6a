/**
 * An internal operation that tells an entity when it may drop finished calls from its dedupe table.
 */
import type { Value } from "../../model/value.ts";
import type { Draft } from "../../state/draft.ts";
import { draftOperation, type TurnOperation } from "../operations.ts";
import type { Turn } from "../turns/turn.ts";
import type { TurnServices } from "../turns/turn-services.ts";

/**
 * The name of the operation that lets an entity drop finished calls from its dedupe table. Its
 * input is a list of `[caller, below, until]`: the caller's calls with numbers less than `below`
 * will not be retried after the time `until`. The operation is idempotent, so it needs no
 * deduplication itself.
 */
export const endOperation = "(end)";

/**
 * A notice that the calls of `caller` with numbers less than `below` will not be retried after
 * `until`.
 */
export interface EndedCalls {
  readonly caller: string;
  readonly below: number;
  /** The cluster time, in milliseconds, after which no attempt of the ended calls can arrive. */
  readonly until: number;
}

export function endInput(ended: readonly EndedCalls[]): Value {
  return ended.map(({ caller, below, until }) => [caller, below, until]);
}

export function endCalls({ registry, values }: TurnServices): TurnOperation {
  const end = (draft: Draft, turn: Turn): void => {
    for (const ended of endedIn(values.decode(turn.request.input)))
      if (draft.entity.dedupe.knows(ended.caller)) draft.envelope.endCalls(ended);
  };
  return draftOperation(registry, end, { isUpkeep: true });
}

/**
 * Parses the input of the `(end)` operation. Only nodes send it, so malformed items are simply
 * ignored.
 */
function endedIn(input: Value): EndedCalls[] {
  const items: readonly unknown[] = Array.isArray(input) ? input : [];
  return items.flatMap((item) => {
    const [caller, below, until] = Array.isArray(item) ? (item as readonly unknown[]) : [];
    if (typeof caller !== "string" || typeof below !== "number") return [];
    return typeof until === "number" ? [{ caller, below, until }] : [];
  });
}
