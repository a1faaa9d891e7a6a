/**
 * Lets the calls of one client to one key take effect in the order in which they were made, although
 * the client sends each without waiting for the one before, and any of them may be lost or retried.
 *
 * - A call is *overtaken* if the key has the record of a later call. It never runs. This alone keeps
 *   the order, and it holds through a failover, because records are replicated with the state.
 * - A call is *early* if the previous call, which it names, has not ended at this key. The client
 *   sends it again, behind that one. So only a call that the key has refused can be overtaken.
 * - A call that is refused for its *demands*, such as more copies than are possible, may be passed by
 *   calls with other demands. Calls with the same demands wait, so an outage makes none of them fail.
 *
 * A refusal leaves no record, so the node notes it in memory. Losing a note costs a round trip.
 */
import { whenSplitFor } from "../../model/call-metadata.ts";
import { noBytes } from "../../model/empty.ts";
import { isCutShort, type LatticeError } from "../../model/error.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";
import { findRecord, recordedName } from "./call-records.ts";
import type { TurnOutcome } from "./ports.ts";
import { failed, notRetried, overtaken } from "./turn-failures.ts";
import type { TurnRequest } from "./turn-request.ts";
import type { Turn } from "./turn.ts";

/** A note is kept until at least this many others have been made. */
const notesMin = 4_096;
const anyDemands = "any";
const early: TurnOutcome = { type: "early" };

export class OrderKeeper {
  /**
   * For each caller and key, the highest number of a call that has ended without a numbered record.
   * Under longer names, that of a call that was refused for any demands, and for particular ones.
   */
  #notes = new Map<string, number>();
  #olderNotes = new Map<string, number>();

  /** Returns the outcome that refuses a new call if it is out of order. */
  refusalTo(turn: Turn, { dedupe }: Entity): TurnOutcome | undefined {
    const { request } = turn;
    if (request.order === undefined) return undefined;
    const { after, keyed } = request.order;
    const { caller, number } = keyed ?? request.metadata;
    if (dedupe.hasAbove(caller, number)) return failed(overtaken(turn));
    if (this.#followsEnded(request, dedupe)) return undefined;
    // A refused call with the same demands holds this one back until the caller has given it up.
    const mayPass =
      this.#noted(nameOf(request, anyDemands)) >= after &&
      this.#noted(nameOf(request, demandsOf(turn))) < Math.max((keyed ?? request).received, 1);
    return mayPass ? undefined : early;
  }

  /**
   * Notes that the key cannot meet a call's demands now, and returns the call's outcome. Once a later
   * call has run, the refusal is final, because each further retry would hold up the calls behind it.
   */
  unmet(turn: Turn, entity: Entity, error: LatticeError): TurnOutcome {
    const { request } = turn;
    if (request.order === undefined || !turn.isProtected) return failed(error);
    const { caller, number } = request.order.keyed ?? request.metadata;
    if (entity.dedupe.hasAbove(caller, number)) {
      const hasRun = findRecord(turn, entity, recordedName(turn, entity)).type === "hit";
      return failed(hasRun ? error : notRetried(turn, error));
    }
    // Whatever passes this call also passes those before it, so none of them may be on its way.
    const isNext =
      this.#followsEnded(request, entity.dedupe) ||
      this.#noted(nameOf(request, anyDemands)) >= request.order.after;
    if (isNext) {
      this.#note(request, anyDemands);
      this.#note(request, demandsOf(turn));
    }
    return failed(error);
  }

  /** Whether the call that an ordered call names as the previous one has ended at this key. */
  #followsEnded(request: TurnRequest, dedupe: Entity["dedupe"]): boolean {
    const { after, keyed } = request.order!;
    // No call that the caller still waits for lies between `after` and this one.
    if (after === 0 || dedupe.hasAbove((keyed ?? request.metadata).caller, after - 1)) return true;
    return this.#noted(nameOf(request)) >= after;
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

  /** Holds later calls back again, because one that has run will never take effect. */
  undone({ request }: Turn): void {
    if (request.order === undefined) return;
    const { number } = request.order.keyed ?? request.metadata;
    for (const name of [nameOf(request), nameOf(request, anyDemands)])
      if (this.#noted(name) >= number) this.#notes.set(name, number - 1);
  }

  #note(request: TurnRequest, demands = ""): void {
    if (request.order === undefined) return;
    if (this.#notes.size >= notesMin) {
      this.#olderNotes = this.#notes;
      this.#notes = new Map();
    }
    const name = nameOf(request, demands);
    const { number } = request.order.keyed ?? request.metadata;
    this.#notes.set(name, Math.max(number, this.#noted(name)));
  }

  #noted(name: string): number {
    return this.#notes.get(name) ?? this.#olderNotes.get(name) ?? 0;
  }
}

function nameOf({ order, metadata, address }: TurnRequest, demands = ""): string {
  return `${demands}\n${(order?.keyed ?? metadata).caller}\n${address.name}`;
}

/** Names what a call needs of the key's owners: its `acks`, and whether it needs a majority. */
function demandsOf({ acks, operation, request: { metadata } }: Turn): string {
  const needsMajority =
    operation.isTransaction === true ||
    metadata.inSession ||
    whenSplitFor(metadata, operation.function.settings.whenSplit) === "refuse";
  return `${acks} ${needsMajority}`;
}
