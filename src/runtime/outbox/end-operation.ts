/** An internal operation that tells an entity how long it has to remember calls. */
import type { Value } from "../../model/value.ts";
import type { Draft } from "../../state/draft.ts";
import { internalOperation } from "../registry/internal-operation.ts";
import type { RegisteredOperation, Registry } from "../registry/registry.ts";
import type { Turn } from "../turns/turn.ts";
import type { TurnRequest } from "../turns/turn-request.ts";
import type { ValueCodec } from "../turns/turn-services.ts";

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

/** The operation of a request that names it. */
export function callerOperation(
  registry: Registry,
  values: ValueCodec,
  { address, operation }: TurnRequest,
): RegisteredOperation | undefined {
  if (operation !== endOperation) return undefined;
  const end = (draft: Draft, turn: Turn): void => {
    for (const ended of endedIn(values.decode(turn.request.input))) draft.endCalls(ended);
  };
  return internalOperation(registry, address.functionName, end, operation);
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
