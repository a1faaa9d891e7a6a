/** Unique values: `ctx.claim` and `holderOf`. */
import type { AnyFunction } from "../../definition/function-definition.ts";
import { holderOperation } from "../../model/readings.ts";
import { active, checkEnd, writing } from "../../runtime/context/member-checks.ts";
import type { Feature } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { candidateOperations, reportFreed } from "./candidate.ts";
import { claimKeyOperations } from "./claim-key.ts";
import { claimIdOf } from "./claims.ts";
import { lookUpFor, lookupOperation } from "./lookup.ts";
import { TurnClaims } from "./turn-claims.ts";

export const uniqueFeature: Feature = (runtime) => {
  const claiming = new WeakMap<Turn, TurnClaims>();
  return {
    context: {
      claim:
        (turn) =>
        (name: string, value: unknown, ...extra: unknown[]) => {
          checkEnd("claim", value, extra, "pass several values as an array");
          const claims = claiming.get(writing(turn, "claim")) ?? new TurnClaims(turn, runtime);
          claiming.set(turn, claims);
          return claims.claim(name, value);
        },
      holderOf: (turn) => (definition: AnyFunction, name: string, value: unknown) => {
        const id = claimIdOf(runtime.registry.nameOf(definition), name, value);
        return lookUpFor(active(turn), runtime, id);
      },
    },
    operations: {
      ...claimKeyOperations(runtime),
      ...candidateOperations(runtime),
      [holderOperation]: lookupOperation(runtime),
    },
    beforeCommit: (turn) => {
      claiming.get(turn)?.checkAwaited();
      reportFreed(turn, runtime);
    },
  };
};
