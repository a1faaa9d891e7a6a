/**
 * Names the asks of a turn. A handler that runs again repeats its asks under the same names, so their
 * keys can deduplicate them.
 */
import type { CallName } from "../../model/call-metadata.ts";
import type { EntityName } from "../../model/ids.ts";
import { callDigest } from "../../state/envelope/outcome.ts";
import { triggerCaller } from "../outbox/outbox-caller.ts";
import { AskCounts } from "../turns/ask-counts.ts";
import { digestText, pathOf } from "../turns/ask-path.ts";
import type { Trigger } from "../turns/turn-request.ts";
import { clusterMs, type TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { idOf, pathInId, shortIdOf } from "./call-id.ts";

/** The name of a call, and the number below which all calls of its caller are over. */
export type SettlingName = CallName & { readonly settled: number };

/** How many hexadecimal digits tell the triggers of one key apart. */
const seriesDigits = 16;

/** Whether another run of a turn's call would have the same name. */
export function hasName({ request }: Turn): boolean {
  return request.trigger !== undefined || request.metadata.caller !== "";
}

/** An ask of a handler that is not part of a transaction, which its key will record. */
interface RecordedAsk {
  readonly key: EntityName;
  readonly operation: string;
  readonly input: Uint8Array;
}

/** Returns the name of a turn's ask number `step`. The turn must have a name. */
export function nameOfAsk(
  turn: Turn,
  services: TurnServices,
  step: number,
  recorded: RecordedAsk | undefined,
): SettlingName {
  const { path, principal } = turn.request.metadata;
  const own = turn.part === undefined ? (turn.askPath?.position ?? path) : pathInId(turn);
  const position = below(own, String(step));
  if (recorded === undefined) return nameWith(turn, services, position);
  const counts = (turn.askCounts ??= new AskCounts(path === "" ? "" : shortIdOf(turn)));
  const digest = digestText(callDigest(recorded.operation, recorded.input, principal));
  return nameWith(turn, services, pathOf(counts.add(recorded.key, digest, position)));
}

/** Returns the name of a note about a turn's call, which is stored among its key's records. */
export function nameOfNote(turn: Turn, services: TurnServices, note: string): SettlingName {
  const { identity } = turn;
  return nameWith(turn, services, turn.askPath ? note + identity : below(identity, note));
}

function below(path: string, step: string): string {
  return path === "" ? step : `${path}.${step}`;
}

function nameWith(turn: Turn, services: TurnServices, path: string): SettlingName {
  const { metadata, trigger, settled } = turn.request;
  if (trigger === undefined) {
    const { caller, number, endsAt } = metadata;
    return { caller, number, path, endsAt, settled };
  }
  const { caller, number } = nameOfTrigger(turn.name, trigger);
  const remainingMs = Math.max(0, turn.deadlineAt - services.platform.clock.now());
  const endsAt = Math.ceil(clusterMs(services) + remainingMs);
  return { caller, number, path, endsAt, settled: number };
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
