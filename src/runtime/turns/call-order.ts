/**
 * Lets the calls of one client to one key take effect in the order in which they were made, although
 * the client sends each without waiting for the one before, and any of them may be lost or retried.
 *
 * - A call is *overtaken* if the key has the record of a later call. It never runs. This alone keeps
 *   the order, and it holds through a failover, because records are replicated with the state.
 * - A call is *early* if the previous call, which it names, has not ended at this key. The client
 *   sends it again, behind that one. So only a call that the key has refused can be overtaken.
 *
 * A refusal leaves no record, so the node notes it in memory. Losing a note costs a round trip.
 */
import { noBytes } from "../../model/empty.ts";
import { isCutShort, type LatticeError } from "../../model/error.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";
import type { TurnOutcome } from "./ports.ts";
import { failed, overtaken } from "./turn-failures.ts";
import type { TurnRequest } from "./turn-request.ts";
import type { Turn } from "./turn.ts";

/** A note is kept until at least this many others have been made. */
const notesMin = 4_096;
const early: TurnOutcome = { type: "early" };

export class OrderKeeper {
  /** For each caller and key, the highest number of a call that has ended without a numbered record. */
  #notes = new Map<string, number>();
  #olderNotes = new Map<string, number>();

  /** Returns the outcome that refuses a new call if it is out of order. */
  refusalTo(turn: Turn, { dedupe }: Entity): TurnOutcome | undefined {
    const { request } = turn;
    if (request.order === undefined) return undefined;
    const { after, keyed } = request.order;
    const { caller, number } = keyed ?? request.metadata;
    if (dedupe.hasAbove(caller, number)) return failed(overtaken(turn));
    // No call that the caller still waits for lies between `after` and this one.
    if (after === 0 || dedupe.hasAbove(caller, after - 1)) return undefined;
    return this.#noted(nameOf(request)) >= after ? undefined : early;
  }

  /** Lets later calls pass one that has failed, unless the caller is about to repeat it. */
  failed({ request }: Turn, error: LatticeError): void {
    const isOutOfTime = error.code === "overloaded" || error.code === "deadline_exceeded";
    if (isOutOfTime || !isCutShort(error)) this.#note(request);
  }

  /**
   * Lets later calls follow one that has run. Only a call with an idempotency key needs this, because
   * its record has no number.
   * @param draft the changes of the call, unless it is answered from its record
   */
  ran({ request }: Turn, draft?: Draft): void {
    const keyed = request.order?.keyed;
    if (keyed === undefined) return;
    this.#note(request);
    if (request.order!.after === 0) return;
    const [until, outcome] = [request.metadata.endsAt, okOutcome(noBytes)];
    draft?.recordNote({ ...keyed, path: "", settled: 0, until, digest: 0, outcome });
  }

  #note(request: TurnRequest): void {
    if (request.order === undefined) return;
    if (this.#notes.size >= notesMin) {
      this.#olderNotes = this.#notes;
      this.#notes = new Map();
    }
    const name = nameOf(request);
    const { number } = request.order.keyed ?? request.metadata;
    this.#notes.set(name, Math.max(number, this.#noted(name)));
  }

  #noted(name: string): number {
    return this.#notes.get(name) ?? this.#olderNotes.get(name) ?? 0;
  }
}

function nameOf({ order, metadata, address }: TurnRequest): string {
  return `${(order?.keyed ?? metadata).caller}\n${address.name}`;
}
