/**
 * Lists the refused sends (failed outbox calls) stored on a node, a page at a time, oldest first.
 */
import { failedSendsFeature } from "../../features/failed-sends/feature.ts";
import {
  kindOf,
  matchesSend,
  type SendFilter,
  type SendKind,
} from "../../features/failed-sends/send-filter.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import { letOthersRun } from "../../platform/pause.ts";
import type { FailedSend } from "../../state/envelope/parked-sends.ts";
import { eachFailed } from "../../state/envelope/outbox.ts";
import { compareSends, type TimedSend } from "../../state/envelope/send.ts";
import type { RefusedSendView } from "../../views/views.ts";
import type { NodeParts } from "../node-parts.ts";
import { Oldest } from "./oldest.ts";
import { refusedSendOf, showsState } from "./sends.ts";
import { Visibility } from "./visibility.ts";

/**
 * The sort key of a refused send (a failed outbox call). It defines one order across the whole
 * cluster.
 */
export interface SendPlace extends TimedSend {
  readonly sender: EntityName;
}

export interface RefusedQuery {
  /** The principal whose grants decide which senders are listed. */
  readonly principal: Principal;
  /** The senders to list: a function, `function/key`, or "" for all. */
  readonly sender: string;
  readonly after?: SendPlace | undefined;
  readonly filter?: SendFilter | undefined;
  readonly limit: number;
}

export interface RefusedReport {
  /** The number of matching refused sends, over all pages. */
  readonly count: number;
  /** The number of matching sends whose senders the principal may not see. */
  readonly hiddenCount: number;
  /** The number of partitions that this report covers. */
  readonly partitionCount: number;
  readonly page: readonly {
    readonly place: SendPlace;
    readonly send: RefusedSendView;
    readonly kind: SendKind;
  }[];
}

const sendsPerSlice = 10_000;

interface Found {
  readonly place: SendPlace;
  readonly send: FailedSend;
}

export function comparePlaces(a: SendPlace, b: SendPlace): number {
  return compareSends(a, b) || Number(a.sender > b.sender) - Number(a.sender < b.sender);
}

/**
 * Returns one page of refused sends (failed outbox calls). It scans the sending entities once.
 */
export async function refusedSendsOf(
  parts: NodeParts,
  { principal, sender: wanted, after, filter, limit }: RefusedQuery,
): Promise<RefusedReport> {
  const { registry, partitions } = parts;
  const visibility = new Visibility(principal, registry);
  const oldest = new Oldest<Found>(limit, (a, b) => comparePlaces(a.place, b.place));
  let count = 0;
  let hiddenCount = 0;
  const led = [...partitions.held()].filter(([, replica]) => replica.serving === "primary");
  for (const kept of await matchingSends(parts, wanted, filter)) {
    const { sender } = kept;
    count += kept.count;
    if (!visibility.seesName(sender)) {
      hiddenCount += kept.count;
      continue;
    }
    for (const send of kept.sends) {
      const { hybridTime, writer, number } = send;
      const place = { hybridTime, writer, number, sender };
      if (after !== undefined && comparePlaces(place, after) <= 0) continue;
      if (!oldest.offer({ place, send })) break;
    }
  }
  const page = oldest.take().map(({ place, send }) => ({
    place,
    kind: kindOf(place.sender, send),
    send: refusedSendOf(place.sender, send, showsState(registry, place.sender)),
  }));
  return { count, hiddenCount, page, partitionCount: led.length };
}

/** Returns the sends of each wanted key. Only a filter makes it visit every send. */
async function matchingSends(parts: NodeParts, wanted: string, filter: SendFilter | undefined) {
  const isWanted = filterOf(wanted);
  const all = [...(parts.feature(failedSendsFeature)?.index.senders() ?? [])];
  const found: { sender: EntityName; count: number; sends: Iterable<FailedSend> }[] = [];
  let visitedCount = 0;
  for (const kept of all.filter(({ name }) => isWanted(name))) {
    const { name: sender, count } = kept;
    if (filter === undefined) {
      found.push({ sender, count, sends: eachFailed(kept) });
      continue;
    }
    const sends = [...eachFailed(kept)].filter((send) => matchesSend(filter, sender, send));
    found.push({ sender, count: sends.length, sends });
    visitedCount += count;
    if (visitedCount < sendsPerSlice) continue;
    visitedCount = 0;
    await letOthersRun(parts.foundation.platform);
  }
  return found;
}

export const sendersPageMax = 5_000;

/** Returns one page of the keys that keep failed sends, sorted by name. */
export function failedSendersOf(parts: NodeParts, wanted: string, after: string): EntityName[] {
  const isWanted = filterOf(wanted);
  return Array.from(parts.feature(failedSendsFeature)?.index.senders() ?? [], ({ name }) => name)
    .filter((name) => name > after && isWanted(name))
    .sort()
    .slice(0, sendersPageMax);
}

/** Returns a test for the keys of a function, for one `function/key`, or with "" for all. */
export function filterOf(wanted: string): (sender: EntityName) => boolean {
  if (wanted.includes("/")) return (sender) => sender === wanted;
  const beginning = wanted === "" ? "" : `${wanted}/`;
  return (sender) => sender.startsWith(beginning);
}
