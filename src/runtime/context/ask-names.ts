/**
 * Names the asks of a turn. A handler that runs again repeats its asks under the same names, so their
 * keys can deduplicate them.
 */
import type { CallName } from "../../model/call-metadata.ts";
import type { EntityName } from "../../model/ids.ts";
import { triggerCaller } from "../outbox/outbox-caller.ts";
import type { Trigger } from "../turns/turn-request.ts";
import { clusterMs, type TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { idOf } from "./call-id.ts";

/** The name of a call, and the number below which all calls of its caller are over. */
export type SettlingName = CallName & { readonly settled: number };

/** How many hexadecimal digits tell the triggers of one key apart. */
const seriesDigits = 16;

/** Whether another run of a turn's call would have the same name. */
export function hasName({ request }: Turn): boolean {
  return request.metadata.caller !== "" || request.trigger !== undefined;
}

/** Returns the name of a turn's call with a step added to its path. The turn must have a name. */
export function nameBelow(turn: Turn, services: TurnServices, step: string): SettlingName {
  const { metadata, trigger, settled } = turn.request;
  if (trigger === undefined) {
    const { caller, number, path, endsAt } = metadata;
    return { caller, number, path: path === "" ? step : `${path}.${step}`, endsAt, settled };
  }
  const { caller, number } = nameOfTrigger(turn.name, trigger);
  const remainingMs = Math.max(0, turn.deadlineAt - services.platform.clock.now());
  const endsAt = Math.ceil(clusterMs(services) + remainingMs);
  return { caller, number, path: step, endsAt, settled: number };
}

const namesOfTriggers = new WeakMap<object, Pick<CallName, "caller" | "number">>();

/** The turns of a series share a caller id, so the records of each replace those of the last. */
export function nameOfTrigger(
  entity: EntityName,
  trigger: Pick<Trigger, "identity">,
): Pick<CallName, "caller" | "number"> {
  let name = namesOfTriggers.get(trigger);
  if (name !== undefined) return name;
  const { identity } = trigger;
  const last = identity.at(-1);
  const [series, number] = typeof last === "number" ? [identity.slice(0, -1), last] : [identity, 0];
  // The number 0 would mean an idempotency key.
  name = { caller: triggerCaller(entity, idOf(series).slice(0, seriesDigits)), number: number + 1 };
  namesOfTriggers.set(trigger, name);
  return name;
}
