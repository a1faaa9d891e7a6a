/**
 * Names the asks of a turn. A handler that runs again repeats its asks under the same names, so their
 * keys can deduplicate them.
 */
import type { CallName } from "../../model/call-metadata.ts";
import type { EntityName } from "../../model/ids.ts";
import { noPosition, pathOf, type AskPath } from "../turns/ask-path.ts";
import { clusterMs, type TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { pathInId, shortIdOf } from "./call-id.ts";
import { hasEarlierIds } from "./earlier-ids.ts";
import { ownNameOf, workOf } from "./work.ts";

/** The name of a call, and the number below which all calls of its caller are over. */
export type SettlingName = CallName & { readonly settled: number };

/** Whether another run of a turn's call would have the same name. */
export function hasName({ request }: Turn): boolean {
  return request.trigger !== undefined || request.metadata.caller !== "";
}

/**
 * Returns the name of a call of a handler, which its key will record. The turn must have a name.
 * @param number counts all asks of the turn
 */
export function nameOfCall(
  turn: Turn,
  services: TurnServices,
  number: number,
  call: Pick<AskPath, "digest" | "repeat" | "ordinal" | "rank">,
): SettlingName {
  const { digest, repeat, ordinal, rank } = call;
  const position = hasEarlierIds(turn) ? positionOf(turn, number) : noPosition;
  // The callee must record every answer if this run's notes are not stored.
  const runAt = turn.draft!.isFork ? 0 : turn.draft!.hybridTime;
  const path = { position, parent: parentOf(turn), digest, repeat, ordinal, rank, runAt };
  return nameWith(turn, services, pathOf(path));
}

/** Returns the name of a call of a handler in a transaction, which serves only `ctx.callId`. */
export function nameOfPart(
  turn: Turn,
  services: TurnServices,
  number: number,
  { key, digest }: { readonly key: EntityName; readonly digest: string },
): SettlingName {
  if (hasEarlierIds(turn)) return nameOfRead(turn, services, number);
  const repeat = turn.countOccurrence(`${digest} ${key}`);
  return nameWith(turn, services, `${parentOf(turn)}_${digest}_${repeat}`);
}

/** Returns the name of a query, which serves only logs and errors. */
export function nameOfRead(turn: Turn, services: TurnServices, number: number): SettlingName {
  return nameWith(turn, services, positionOf(turn, number));
}

/** Returns the name of a note about a turn's call, which is stored among its key's records. */
export function nameOfNote(turn: Turn, services: TurnServices, note: string): SettlingName {
  const { identity } = turn;
  return nameWith(turn, services, turn.askPath ? note + identity : below(identity, note));
}

function parentOf(turn: Turn): string {
  return turn.request.metadata.path === "" ? "" : (turn.shortId ??= shortIdOf(turn));
}

function positionOf(turn: Turn, number: number): string {
  const { path } = turn.request.metadata;
  const own = turn.part === undefined ? (turn.askPath?.position ?? path) : pathInId(turn);
  return below(own, String(number));
}

function below(path: string, step: string): string {
  return path === "" ? step : `${path}.${step}`;
}

function nameWith(turn: Turn, services: TurnServices, path: string): SettlingName {
  const { metadata, trigger, settled } = turn.request;
  const isRecorded = turn.part === undefined && !turn.operation.isQuery;
  const { caller, number } = isRecorded ? workOf(turn) : ownNameOf(turn);
  // The sender of an operator's retry has settled the send that has failed.
  if (trigger === undefined)
    return { caller, number, path, endsAt: metadata.endsAt, settled: Math.min(settled, number) };
  const remainingMs = Math.max(0, turn.deadlineAt - services.platform.clock.now());
  const endsAt = Math.ceil(clusterMs(services) + remainingMs);
  return { caller, number, path, endsAt, settled: number };
}
