/** An internal operation that tells an entity how long it has to remember calls. */
import type { Value } from "../../model/value.ts";
import { draftOperation, type TurnOperation } from "../operations.ts";
import type { TurnServices } from "../turns/turn-services.ts";

/**
 * Its input is the list of [caller, below, until]. Repeating it, even much later, drops nothing
 * that is still needed, so it needs no protection.
 */
export const endOperation = "(end)";

/** The calls of a caller below a number cannot be repeated after `until`. */
export interface EndedCalls {
  readonly caller: string;
  readonly below: number;
  /** In milliseconds of the cluster's time. */
  readonly until: number;
}

export function endInput(ended: readonly EndedCalls[]): Value {
  return ended.map(({ caller, below, until }) => [caller, below, until]);
}

export function endCalls({ registry, values }: TurnServices): TurnOperation {
  return draftOperation(registry, (draft, turn) => {
    for (const ended of endedIn(values.decode(turn.request.input))) draft.endCalls(ended);
  });
}

/** Only nodes send these; malformed items are ignored. */
function endedIn(input: Value): EndedCalls[] {
  const items: readonly unknown[] = Array.isArray(input) ? input : [];
  return items.flatMap((item) => {
    const [caller, below, until] = Array.isArray(item) ? (item as readonly unknown[]) : [];
    if (typeof caller !== "string" || typeof below !== "number") return [];
    return typeof until === "number" ? [{ caller, below, until }] : [];
  });
}
