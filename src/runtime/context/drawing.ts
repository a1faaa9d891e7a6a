/**
 * Implements `ctx.now` and `ctx.random`, and makes the ids of timers and tasks. A later run gets the same
 * values, so they may decide what the handler calls, on which key, and with what input.
 */
import { hybridTimeToMs } from "../../model/time.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { hasName } from "./ask-names.ts";
import { idOf } from "./call-id.ts";
import { journalOf } from "./journal/turn-journal.ts";
import { workOf } from "./work.ts";

/** The length of the ids that `Ids.unique` makes. */
const idLength = 21;

export function drawTime(turn: Turn, services: TurnServices): number {
  const { store, platform } = services;
  const now = platform.clock.now();
  if (turn.request.metadata.readTag !== "") turn.noteTimeRead();
  const time = hybridTimeToMs(turn.operation.isQuery ? store.timeAt(now) : store.hybridTime(now));
  return journalOf(turn, services)?.draws.time(time) ?? time;
}

export function drawRandom(turn: Turn, services: TurnServices): number {
  const { random } = services.platform;
  return journalOf(turn, services)?.draws.random(random) ?? random();
}

/**
 * Makes an id from the identity of a turn's work. An idempotency key may name new work once it is
 * forgotten, so the ids of such work also depend on its journal's salt. Only that salt needs a note.
 * @param purpose tells ids apart whose order may differ between runs
 * @param isTaken whether the key uses an id already
 */
export function drawId(
  turn: Turn,
  services: TurnServices,
  purpose: string,
  isTaken: (id: string) => boolean,
): string {
  if (!hasName(turn)) return services.platform.ids.unique();
  const { caller, number } = workOf(turn);
  const salt = number === 0 ? journalOf(turn, services)?.salt(services.platform.random) : 0;
  if (salt === undefined) return services.platform.ids.unique();
  turn.journal?.madeId();
  const origin = [
    turn.name,
    turn.request.metadata.principal,
    caller,
    number,
    turn.identity,
    purpose,
    ...(number === 0 ? [salt] : []),
  ];
  for (;;) {
    const id = idOf([...origin, turn.countOccurrence(purpose)]).slice(0, idLength);
    if (!isTaken(id)) return id;
  }
}
