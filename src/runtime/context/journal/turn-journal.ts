/** Opens the journal of a turn. */
import type { Entity } from "../../../state/entity.ts";
import { noteRecordOf } from "../../turns/call-records.ts";
import type { TurnServices } from "../../turns/turn-services.ts";
import type { Turn } from "../../turns/turn.ts";
import { hasName, nameOfNote } from "../ask-names.ts";
import { workOf } from "../work.ts";
import { Journal, type Run } from "./journal.ts";
import { Storage } from "./storage.ts";

/** Returns the journal of a running turn, which is opened on first use. */
export function journalOf(turn: Turn, services: TurnServices): Journal | undefined {
  if (turn.isRevoked) return undefined;
  return turn.journal ?? open(turn, services, turn.draft!.entity);
}

/** Returns the journal of a turn that ends, even if its handler has not used `ctx` in this run. */
export function lastJournalOf(
  turn: Turn,
  services: TurnServices,
  entity: Entity,
): Journal | undefined {
  return turn.journal ?? (entity.retryBytes > 0 ? open(turn, services, entity) : undefined);
}

function open(turn: Turn, services: TurnServices, entity: Entity): Journal | undefined {
  if (!keepsJournal(turn)) return undefined;
  workOf(turn, entity);
  const storage = new Storage((mark) => noteRecordOf(turn, nameOfNote(turn, services, mark)));
  // A note always counts among these bytes, and most keys have none.
  const notes = entity.retryBytes > 0 ? storage.load(entity) : [];
  return (turn.journal = new Journal(new TurnRun(turn, services), storage, notes));
}

/** The calls of a transaction are undone instead of recorded. */
function keepsJournal(turn: Turn): boolean {
  const { isQuery, isInternal } = turn.operation;
  return !isQuery && !isInternal && !turn.isStateless && turn.part === undefined && hasName(turn);
}

export class TurnRun implements Run {
  readonly clock: Run["clock"];
  readonly timers: Run["timers"];
  readonly #turn: Turn;
  readonly #store: TurnServices["store"];

  constructor(turn: Turn, services: TurnServices) {
    const { platform, store } = services;
    this.clock = platform.clock;
    this.timers = platform.timers;
    this.#turn = turn;
    this.#store = store;
  }

  get isRevoked(): boolean {
    return this.#turn.isRevoked;
  }

  get isAsking(): boolean {
    return this.#turn.isAsking;
  }

  resume(goOn: () => void): void {
    this.#turn.resume(goOn);
  }

  mayFollowLostRun(): boolean {
    const { request, operation } = this.#turn;
    const { number, chain } = request.metadata;
    // Clients, outboxes and handlers mark their repetitions. Triggers and idempotency keys cannot.
    if (request.retry || chain.length > 0 || number !== 0) return request.retry;
    const { deadlineMs } = operation.function.settings;
    return this.#store.hasTakenOver?.(request.address, deadlineMs) === true;
  }
}
