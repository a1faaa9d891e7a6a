/**
 * All that one attempt changes in one partition. It takes one position, once each of its places is
 * first in its line.
 *
 *     an intent     waiting ─▶ storing ─▶ stored ─▶ applying or discarding ─▶ over
 *     a decision    waiting ─▶ deciding ─────────────────────────────────────▶ over
 *
 * Until its intent is stored or its decision appended, a share may be undone at any time.
 */
import type { OwnAcks } from "../model/acks.ts";
import type { EntityName, NodeId } from "../model/ids.ts";
import type { Place } from "./line.ts";
import type { Key, Waiter } from "./ports.ts";

export type Stage =
  "waiting" | "storing" | "stored" | "applying" | "discarding" | "deciding" | "over";

const none: readonly never[] = [];

export class Share {
  /** The id of the attempt, or "" for a handler that calls nobody. */
  readonly attempt: string;
  /** One of the share's keys. If the share decides, this is the decider. */
  readonly key: Key;
  /** The term in which the changes were made, or in which their intent was found. */
  readonly leadership: object;
  readonly coordinator: NodeId;
  readonly places: Place[] = [];
  stage: Stage = "waiting";
  /** How many sweeps have found the share. */
  sweepCount = 0;
  /** When it was made, or found. */
  readonly madeAt: number;
  /** Hears when the share's commits are confirmed with `acks`, or that they never will be. */
  waiter: Waiter | undefined = undefined;
  acks: OwnAcks = "kept";

  /** The key that decides an intent. */
  decider: EntityName = "";
  /** Hears when the intent is safe, or that it never will be. */
  onStored: Waiter | undefined = undefined;
  /** The ids of the notes that hold the intent. There are none if it is in the ledgers of its keys. */
  noteIds: readonly number[] = none;
  /** The room that those notes take. */
  noteBytes = 0;
  /** Whether a question to the decider is under way. */
  isAsking = false;
  /** The node that waits to hear that the intent is safely applied, or "". */
  receiptTo: NodeId = "";

  /** The keys that have the intents of a decision, and the nodes that have stored them. */
  written: readonly EntityName[] = none;
  nodes: readonly NodeId[] = none;

  constructor(attempt: string, key: Key, leadership: object, coordinator: NodeId, now: number) {
    this.attempt = attempt;
    this.key = key;
    this.leadership = leadership;
    this.coordinator = coordinator;
    this.madeAt = now;
  }

  /** Whether the partition holds the share's intent, so that only its decider can end it. */
  get isStored(): boolean {
    const { stage } = this;
    return stage === "stored" || stage === "applying" || stage === "discarding";
  }

  get isFirst(): boolean {
    for (const place of this.places) if (place.line.places[0] !== place) return false;
    return true;
  }
}
