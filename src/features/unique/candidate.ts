/** What a key does about the values that it may hold: it answers for them, and reports those it frees. */
import { expireOperation } from "../../definition/expiry.ts";
import { noBytes } from "../../model/empty.ts";
import type { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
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
import type { Confirmation } from "../../runtime/turns/ports.ts";
import { claimsField } from "../../state/crdt/field-tag.ts";

/** @param isClaiming whether the running handler of a key has asked for a claim */
export function candidateOperations(
  runtime: Runtime,
  isClaiming: (candidate: EntityName, id: string) => boolean,
): Record<string, TurnOperation> {
  const { registry, values, expiryNow } = runtime;
  const peek = ({ entity, claims }: Draft, { request, operation }: Turn): Standing =>
    standingOf({
      storesClaim: claims.has(values.decode(request.input) as string),
      hasExpired: entity.hasExpired(expiryNow()),
      awaitsOnExpire: entity.lapsedAt === 0 && operation.function.operations.has(expireOperation),
    });
  const check = (draft: Draft, turn: Turn): Standing => {
    awaitDisks(turn);
    return peek(draft, turn);
  };
  const contest = (draft: Draft, turn: Turn): Standing => {
    const standing = check(draft, turn);
    if (standing !== "expired") return standing;
    // A corrected clock or a merged renewal could otherwise bring the key back, with the value.
    draft.delete();
    return "free";
  };
  const pending = (_: Draft, { name, request }: Turn): boolean => {
    const id = values.decode(request.input) as string;
    return isClaiming(name, id) || isChangedUnderLock(runtime, name, id);
  };
  return {
    "(claim-pending)": draftOperation(registry, pending, { isQuery: true }),
    "(claim-peek)": draftOperation(registry, peek, { isQuery: true }),
    "(claim-check)": draftOperation(registry, check, { isUpkeep: true }),
    "(claim-locked)": draftOperation(registry, (_, turn) => checkLocked(turn, runtime), {
      isUpkeep: true,
    }),
    "(claim-contest)": draftOperation(registry, contest, { isUpkeep: true }),
  };
}

/**
 * Checks a candidate for the transaction that has locked it. It holds a value that the transaction
 * has claimed or freed for it, because either may yet be undone.
 */
async function checkLocked(turn: Turn, runtime: Runtime): Promise<Standing> {
  const { address, input } = turn.request;
  const id = runtime.values.decode(input) as string;
  const line = runtime.turns.queues.get(turn.name)?.line;
  if (line !== undefined) await new Promise<void>((goOn) => line.afterAll(goOn));
  turn.checkActive();
  const isPending = isChangedUnderLock(runtime, turn.name, id);
  if (isPending || id in claimsIn(runtime.store.open(address)!.entity)) return "held";
  awaitDisks(turn);
  const { type } = await new Promise<Confirmation>((confirmed) =>
    runtime.store.confirmTerm(address, turn.acks, { confirmed }),
  );
  if (type !== "ok") throw needsMajority(turn);
  return "free";
}

/** Whether a transaction that has locked a key, or whose change waits for it, has claimed or freed a value for it. */
function isChangedUnderLock({ turns }: Runtime, name: EntityName, id: string): boolean {
  const queue = turns.queues.get(name);
  return [...(queue?.line?.places ?? []), queue?.exclusiveLock]
    .flatMap((holder) => holder?.commits ?? [])
    .flatMap(({ operations }) => operations)
    .some((one) => "path" in one && one.path[0] === claimsField && one.path[1] === id);
}

/**
 * Has the claim keys reviewed whose values a turn frees, by whatever means.
 * @throws LatticeError `unavailable` without a majority
 */
export function reportFreed(turn: Turn): void {
  const draft = turn.draft!;
  if (!hasClaims(draft.entity)) return;
  for (const key of Object.keys(claimsIn(draft.entity))) {
    if (draft.claims.has(key)) continue;
    if (draft.isFork) throw needsMajority(turn);
    awaitMajority(turn);
    const call = { functionName: claimFunction, key, operation: freedOperation, input: noBytes };
    draft.envelope.send(call, relayRoom);
  }
}

export function needsMajority(turn: Turn): LatticeError {
  const why = "claiming or freeing a unique value needs a majority of the key's owners";
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again later`);
}
