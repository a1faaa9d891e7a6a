/**
 * Implements `ctx.now` and `ctx.random`. Before a handler calls another, its key stores what it has
 * drawn as notes among its call records (`ask-gate.ts`), and every later run of the call
 * gets the same values. So they may decide what the handler calls, on which key, and with what input.
 *
 * The callee's record could hold them without that commit. But a second run would not meet it if the
 * values choose the key, and would meet it too late if parallel calls share them.
 */
import { hybridTimeToMs } from "../../model/time.ts";
import type { EndedCall } from "../../state/envelope/call-record.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";
import { findRecord, recordOf } from "../turns/call-records.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { hasName, nameOfNote } from "./ask-names.ts";
import { Draws, type Note } from "./draws.ts";

/** Marks the path of a note. The notes of a call are numbered from 1. */
const noteMark = "?";

export function drawTime(turn: Turn, services: TurnServices): number {
  const { store, platform } = services;
  const now = platform.clock.now();
  const time = hybridTimeToMs(turn.operation.isQuery ? store.timeAt(now) : store.hybridTime(now));
  return drawsOf(turn, services)?.time(time) ?? time;
}

export function drawRandom(turn: Turn, services: TurnServices): number {
  const { random } = services.platform;
  return drawsOf(turn, services)?.random(random) ?? random();
}

/** A turn keeps its draws only if its calls are recorded. Those of a transaction are undone instead. */
function drawsOf(turn: Turn, services: TurnServices): Draws | undefined {
  if (turn.isRevoked) return undefined;
  if (turn.draws !== undefined) return turn.draws;
  const isRecorded = !turn.operation.isQuery && !turn.isStateless && turn.part === undefined;
  if (!isRecorded || !hasName(turn)) return undefined;
  const draws = (turn.draws = new Draws());
  // A note always counts among these bytes, and most keys have none.
  if (turn.draft!.entity.retryBytes > 0) inherit(turn, services, draws);
  return draws;
}

function inherit(turn: Turn, services: TurnServices, draws: Draws): void {
  const notes: Note[] = [];
  for (;;) {
    const name = nameOfNote(turn, services, noteMark + String(notes.length + 1));
    const known = findRecord(turn, turn.draft!.entity, name);
    if (known.type !== "hit" || known.outcome.type !== "ok") break;
    notes.push(services.values.decode(known.outcome.value) as Note);
  }
  if (notes.length > 0) draws.inherit(notes);
}

/** Returns the records of what a turn has drawn and not stored yet. */
export function takeDrawRecords(turn: Turn, services: TurnServices): EndedCall[] {
  const draws = turn.draws!;
  return draws.takeNews().map((note) => {
    const name = nameOfNote(turn, services, noteMark + String(++draws.noteCount));
    const { settled } = name;
    const record = recordOf(turn, okOutcome(services.values.encode(note)), name);
    return { ...record, received: settled, settled };
  });
}
