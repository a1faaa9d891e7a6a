/**
 * Retries an `onExpire` that has thrown. The failure is kept as a call from the key to itself
 * (`timers/timer-driver.ts`), and the expired state stays for as long as that call does.
 */
import { expireAgainOperation, expireOperation } from "../../definition/expiry.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import type { Entity } from "../../state/entity.ts";

export function failedExpiry({ registry, values }: Runtime) {
  return {
    operations: {
      [expireAgainOperation]: {
        runsOn: "turn",
        resolve: ({ address }) => registry.operation(address.functionName, expireOperation),
      },
    },
    beforeHandler: (turn) => {
      const { operation, input } = turn.request;
      if (operation !== expireAgainOperation) return;
      turn.hasRun = true;
      if (turn.draft!.takeLapsed(values.decode(input) as number)) return;
      const why = "the key has been written or deleted since it expired, so onExpire cannot run";
      throw turn.refuse(turnError(turn, "failed_precondition", why));
    },
  } satisfies Hooks;
}

/** Whether a failed `onExpire` of an entity is kept, or is being retried. */
export function awaitsRetry({ outbox: { pending, parked } }: Entity): boolean {
  return [...pending, ...parked.sends].some(({ operation }) => operation === expireAgainOperation);
}
