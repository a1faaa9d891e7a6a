/** Implements `ctx.now` and `ctx.random`, and makes the ids of timers and tasks. */
import { hybridTimeToMs } from "../../model/time.ts";
import { clusterMs, type TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { namesOf } from "./call-id.ts";
import { idOf } from "./id-of.ts";

/** The length of the ids that `Ids.unique` makes. */
const idLength = 21;

export function drawTime(turn: Turn, { store, platform }: TurnServices): number {
  const now = platform.clock.now();
  if (turn.request.metadata.readTag !== "") turn.noteTimeRead();
  return hybridTimeToMs(turn.operation.isQuery ? store.timeAt(now) : store.hybridTime(now));
}

export function drawRandom(turn: Turn, { platform }: TurnServices): number {
  turn.hasDrawn = true;
  return platform.random();
}

/**
 * Makes an id from the name of a turn's work, so that every run gets the same one. An idempotency key may
 * name new work once it is forgotten, so the ids of such work end with the time.
 * @param purpose tells ids apart whose order may differ between runs
 * @param isTaken whether the key uses an id already
 */
export function drawId(
  turn: Turn,
  services: TurnServices,
  purpose: string,
  isTaken: (id: string) => boolean,
): string {
  const names = namesOf(turn);
  if (names === undefined) return services.platform.ids.unique();
  const { principal, path } = turn.request.metadata;
  const origin = [turn.name, principal, names.work.caller, names.work.number, path, purpose];
  const end = names.work.number === 0 ? `-${Math.floor(clusterMs(services))}` : "";
  for (;;) {
    const id = idOf([...origin, names.count(purpose)]).slice(0, idLength) + end;
    if (!isTaken(id)) return id;
  }
}
