/** Unique values: `ctx.claim` and `holderOf`. */
import type { AnyFunction } from "../../definition/function-definition.ts";
import type { EntityName } from "../../model/ids.ts";
import { holderOperation } from "../../model/readings.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import { active, checkEnd, reaching, writing } from "../../runtime/context/member-checks.ts";
import type { Feature } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { candidateOperations, reportFreed } from "./candidate.ts";
import { claimKeyOperations } from "./claim-key.ts";
import { claimIdOf } from "./claims.ts";
import { lookUpFor, lookupOperation } from "./lookup.ts";
import { TurnClaims } from "./turn-claims.ts";

export const uniqueFeature: Feature = (runtime) => {
  const claiming = new WeakMap<Turn, TurnClaims>();
  /** The claims of the handlers that are running, by their keys. */
  const running = new TransientMap<EntityName, TurnClaims>();
  const begin = (turn: Turn): TurnClaims => {
    const claims = new TurnClaims(turn, runtime);
    claiming.set(turn, claims);
    running.set(turn.name, claims);
    turn.onRevoke(() => running.get(turn.name) === claims && running.delete(turn.name));
    return claims;
  };
  return {
    context: {
      claim:
        (turn) =>
        (name: string, value: unknown, ...extra: unknown[]) => {
          checkEnd("claim", value, extra, "pass several values as an array");
          return (claiming.get(reaching(writing(turn, "claim"), "claim")) ?? begin(turn)).claim(
            name,
            value,
          );
        },
      holderOf: (turn) => (definition: AnyFunction, name: string, value: unknown) => {
        const id = claimIdOf(runtime.registry.nameOf(definition), name, value);
        return lookUpFor(active(turn), runtime, id);
      },
    },
    operations: {
      ...claimKeyOperations(runtime),
      ...candidateOperations(runtime, (key, id) => running.get(key)?.includes(id) === true),
      [holderOperation]: lookupOperation(runtime),
    },
    beforeCommit: reportFreed,
  };
};
