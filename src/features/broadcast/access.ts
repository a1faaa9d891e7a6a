/** Decides who may hear a key's broadcasts. Without `auth`, every client may. */
import { LatticeError } from "../../model/error.ts";
import type { Principal } from "../../model/principal.ts";
import { anybody, ofNodes } from "../../runtime/clients/access.ts";
import { seesAllState } from "../../runtime/clients/state-access.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { Entity } from "../../state/entity.ts";
import type { WatchMessage } from "../../wire/messages.ts";
import { allows, subjectOf } from "../documents/access-rule.ts";

/** Returns why the principal with this id may not listen, if so. */
export type Judge = (principal: string) => LatticeError | undefined;

/** The id by which a listener is judged, or "" if it may hear everything. A relay names its listener. */
export function judgedAs(principal: Principal, message: WatchMessage): string {
  if (principal === ofNodes) return message.principal ?? "";
  return principal === anybody || seesAllState(principal) ? "" : principal.id;
}

/** Whether every client with the grant `watch` may listen, so that the key's state does not matter. */
export function isOpenToAll({ definition, settings }: RegisteredFunction): boolean {
  return (definition.mayListen ?? settings.watchState) === true;
}

/** Returns the judge for the present state of a key that this node serves. It asks the rule once per id. */
export function judgeOf(runtime: Runtime, address: EntityAddress): Judge {
  const { registry, partitions, platform, expiryNow } = runtime;
  const { functionName, key, name, partition } = address;
  const registered = registry.find(functionName);
  if (isOpenToAll(registered)) return () => undefined;
  const { definition, userCode } = registered;
  const { mayListen } = definition;
  if (mayListen === undefined)
    return () => denied(address, "give the function a rule mayListen, or watchState: true");
  const stored = partitions.visible(partition, name).entity;
  const entity = stored?.hasExpired(expiryNow()) === false ? stored : Entity.create(name);
  const subject = subjectOf(key, entity, registered, platform.logger);
  const site = { entity: name, operation: "[mayListen]" } as const;
  const verdicts = new Map<string, LatticeError | undefined>();
  const judge: Judge = (principal) =>
    userCode.refusal(site) ??
    (userCode.watch(site, () => allows(mayListen, principal, subject))
      ? undefined
      : denied(address, "its rule mayListen does not admit you"));
  return (principal) => verdicts.getOrInsertComputed(principal, judge);
}

function denied({ name, functionName }: EntityAddress, why: string): LatticeError {
  const message = `you may not hear the broadcasts of ${name}: ${why}`;
  return new LatticeError("permission_denied", message, { function: functionName });
}
