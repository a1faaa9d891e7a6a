/** What the parts of the events feature share. */
import type { EventPage, EventsOptions } from "../../definition/events.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import type { TaskRecords } from "../../state/envelope/task-records.ts";
import type { StartProofs } from "./cursor.ts";

export interface EventServices extends TurnServices, Pick<Runtime, "buggify" | "routes"> {
  readonly keepRules: KeepRule[];
  readonly starts: StartProofs;
  readTaskOutput?: OutputReader;
}

/** Reads a page of one task's events. The tasks feature provides it. */
export type OutputReader = (turn: Turn, options: EventsOptions, starts: StartProofs) => EventPage;

/** A rule by which another feature keeps a key's events, regardless of `eventsKept`. */
export type KeepRule = (
  registered: RegisteredFunction,
  tasks: () => TaskRecords,
) => Keeping | undefined;

export interface Keeping {
  /** How long every event is kept. */
  readonly forMs: number;
  /** Events from this time on are kept for as long as the rule says so. */
  readonly since: HybridTime;
}
