/** What a key does about the values that it may hold: it answers for them, and reports those it frees. */
import { expireOperation } from "../../definition/expiry.ts";
import { noBytes } from "../../model/empty.ts";
import type { LatticeError } from "../../model/error.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import { nothing, turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import { relayRoom } from "../../state/envelope/outbox.ts";
import { freedOperation } from "../../state/housekeeping.ts";
import { claimFunction, claimsIn, hasClaims } from "./claims.ts";
import { awaitDisks, awaitMajority } from "./requests.ts";
import { standingOf, type Standing } from "./rules.ts";

export function candidateOperations(runtime: Runtime): Record<string, TurnOperation> {
  const { registry, values, expiryNow } = runtime;
  const peek = ({ entity, claims }: Draft, { request, operation }: Turn): Standing =>
    standingOf({
      storesClaim: claims.has(values.decode(request.input) as string),
      hasExpired: entity.hasExpired(expiryNow()),
      awaitsOnExpire: entity.lapsedAt === 0 && operation.function.operations.has(expireOperation),
    });
  const check = (draft: Draft, turn: Turn): Standing => {
    awaitDisks(turn, runtime);
    return peek(draft, turn);
  };
  const contest = (draft: Draft, turn: Turn): Standing => {
    const standing = check(draft, turn);
    if (standing !== "expired") return standing;
    // A corrected clock or a merged renewal could otherwise bring the key back, with the value.
    draft.delete();
    return "free";
  };
  return {
    "(claim-peek)": draftOperation(registry, peek, { isQuery: true }),
    "(claim-check)": draftOperation(registry, check, { isUpkeep: true }),
    "(claim-contest)": draftOperation(registry, contest, { isUpkeep: true }),
  };
}

/**
 * Has the claim keys reviewed whose values a turn frees, by whatever means.
 * @throws LatticeError `unavailable` without a majority
 */
export function reportFreed(turn: Turn, runtime: Runtime): void {
  const draft = turn.draft!;
  if (!hasClaims(draft.entity)) return;
  for (const key of Object.keys(claimsIn(draft.entity))) {
    if (draft.claims.has(key)) continue;
    if (draft.isFork) throw needsMajority(turn);
    awaitMajority(turn, runtime);
    const call = { functionName: claimFunction, key, operation: freedOperation, input: noBytes };
    draft.send(call, relayRoom);
  }
}

export function needsMajority(turn: Turn): LatticeError {
  const why = "claiming or freeing a unique value needs a majority of the key's owners";
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again later`);
}
