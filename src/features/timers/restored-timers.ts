/**
 * Lets a timer keep its identity through a restore. A backup may have been taken while the timer's
 * handler ran, and a restore sets all timers anew, in a commit with another number. So it leaves a note
 * among the key's call records that says which commit had set each due timer.
 */
import type { ValueCodec } from "../../runtime/turns/turn-services.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import type { EndedCall } from "../../state/envelope/call-record.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";
import type { EntityTimer } from "../../state/envelope/timers.ts";

/** The commit that has set a timer. */
export type Setter = Pick<EntityTimer, "writer" | "sequence">;

type Note = readonly (readonly [id: string, writer: number, sequence: number])[];

const unsettled = { received: 0, settled: 0 };

/** Returns the note for the commit of `draft`, which restores these timers of `saved`. */
export function noteOfTimers(
  draft: Draft,
  saved: Entity,
  timers: readonly EntityTimer[],
  { values, until }: { readonly values: ValueCodec; readonly until: number },
): EndedCall {
  const note: Note = timers.map((timer) => {
    const { writer, sequence } = firstSetterOf(timer, saved, values);
    return [timer.id, writer, sequence];
  });
  const outcome = okOutcome(values.encode(note));
  return { ...nameOf(draft), ...unsettled, until, digest: 0, outcome };
}

/** Returns the commit that set a timer before any restore. */
export function firstSetterOf(timer: EntityTimer, entity: Entity, values: ValueCodec): Setter {
  // A note always counts among these bytes, and most keys have none.
  if (entity.retryBytes === 0) return timer;
  const name = nameOf(timer);
  const known = entity.dedupe.lookup(name.caller, name, unsettled);
  if (known.type !== "hit" || known.outcome.type !== "ok") return timer;
  const found = (values.decode(known.outcome.value) as Note).find(([id]) => id === timer.id);
  return found === undefined ? timer : { writer: found[1], sequence: found[2] };
}

function nameOf({ writer, sequence }: Setter): Pick<EndedCall, "caller" | "number" | "path"> {
  return { caller: `(timers)\n${writer}`, number: sequence, path: "" };
}
