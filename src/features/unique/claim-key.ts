/** The operations of a claim key, and the review that deletes it once its value is free. */
import { crdt } from "../../definition/kinds.ts";
import { noBytes, noop } from "../../model/empty.ts";
import { limits } from "../../model/limits.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import type { Draft } from "../../state/draft.ts";
import { freedOperation } from "../../state/housekeeping.ts";
import { claimKeyOf } from "./claims.ts";
import { awaitDisks, request, type Requests } from "./requests.ts";
import { obstacleTo, type Bid, type Pointer } from "./rules.ts";

export const claimKeyShape = { pointer: crdt.register<Pointer | null>(null) };
type ClaimDraft = Draft<typeof claimKeyShape>;
type Step = (draft: ClaimDraft, input: never, id: string) => unknown;
type Verdict = Parameters<Requests["(claim-settle)"]>[0];

/** The operation and id of the timer that repeats until a review has succeeded. */
const reviewOperation = "(claim-review)";
const reviewAfterMs = 5_000;
const reviewEveryMs = 30_000;

export function claimKeyOperations(runtime: Runtime): Record<string, TurnOperation> {
  const bid = (draft: ClaimDraft, input: Bid): Pointer | null => {
    const obstacle = obstacleTo(input, pointerOf(draft));
    if (obstacle === null) point(draft, input.candidate, runtime);
    return obstacle;
  };
  return {
    "(claim-read)": operationOf(runtime, pointerOf, { isQuery: true }),
    "(claim-bid)": operationOf(runtime, bid, { mayCreate: true }),
    "(claim-settle)": operationOf(runtime, settle),
    [freedOperation]: operationOf(runtime, (draft) => {
      const pointer = pointerOf(draft);
      // The record of this send would otherwise keep an empty key alive.
      if (pointer === null) draft.delete();
      else point(draft, pointer.candidate, runtime);
    }),
    // The review runs outside the turn, because its candidate may be waiting for this key.
    [reviewOperation]: operationOf(runtime, (draft, _, id) => {
      review(runtime, id, pointerOf(draft)!);
    }),
  };
}

/** Asks a pointer's candidate in the background, and deletes the claim key if the value is free. */
export function review(
  runtime: Runtime,
  id: string,
  { candidate, ticket }: Pointer,
  check: "(claim-check)" | "(claim-contest)" = "(claim-check)",
): void {
  const asking = { runtime, deadlineAt: runtime.platform.clock.now() + limits.deadlineMsDefault };
  request(asking, candidate, check, id)
    .then((standing) =>
      request(asking, claimKeyOf(id), "(claim-settle)", { ticket, isFree: standing === "free" }),
    )
    .catch(noop);
}

export function pointerOf(draft: ClaimDraft): Pointer | null {
  return draft.view.pointer.value;
}

export function point(
  draft: ClaimDraft,
  candidate: string,
  { platform, clusterNow }: Runtime,
): void {
  draft.live.pointer.set({ candidate, ticket: platform.ids.unique() });
  draft.timers.set({
    id: reviewOperation,
    operation: reviewOperation,
    at: Math.ceil(clusterNow() + reviewAfterMs),
    every: reviewEveryMs,
    input: noBytes,
  });
}

function settle(draft: ClaimDraft, { ticket, isFree }: Verdict): null {
  if (pointerOf(draft)?.ticket !== ticket) return null;
  if (isFree) draft.delete();
  else draft.timers.cancel(reviewOperation);
  return null;
}

function operationOf(
  runtime: Runtime,
  step: Step,
  traits?: Parameters<typeof draftOperation>[2],
): TurnOperation {
  const { resolve } = draftOperation(
    runtime.registry,
    (draft, turn) => {
      const { input, address } = turn.request;
      if (!turn.operation.isQuery) awaitDisks(turn);
      const decoded = input.length === 0 ? null : runtime.values.decode(input);
      return step(draft as unknown as ClaimDraft, decoded as never, address.key);
    },
    traits,
  );
  // Claim keys have no definition that a deploy could change, so all calls share one operation.
  let operation: ReturnType<typeof resolve> | undefined;
  return {
    runsOn: "turn",
    resolve: (call) => {
      if (operation?.function.name !== call.address.functionName) {
        operation = resolve(call);
        Object.assign(operation, { function: { ...operation.function, shape: claimKeyShape } });
      }
      return operation;
    },
  };
}
