/** Runs the `onExpire` that a call within a transaction has found due, as a transaction of its own. */
import type { LatticeError } from "../../model/error.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import type { Prelude } from "../../runtime/turns/turn-request.ts";
import { confirmedStep } from "./led-keys.ts";

/** Resolves with the error for the call, or with `undefined` if that should look at the key again. */
export async function runPrelude(
  runtime: Runtime,
  address: EntityAddress,
  { call, failure }: Prelude,
): Promise<LatticeError | undefined> {
  const { store, turns } = runtime;
  try {
    // A primary that has been replaced may not know that the key was renewed.
    await confirmedStep(runtime, address, (_, waiter) =>
      store.confirmTerm(address, "majority", waiter),
    );
  } catch (error) {
    return error as LatticeError;
  }
  const outcome = await new Promise<TurnOutcome>((settle) =>
    turns.submitOwn({ ...call, address, settle }),
  );
  // It is aborted if its timer has fired meanwhile.
  const mayHaveRun =
    outcome.type === "ok" || (outcome.type === "failed" && outcome.error.code === "aborted");
  return mayHaveRun ? undefined : failure(outcome);
}
