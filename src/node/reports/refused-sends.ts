/**
 * Lists the refused sends (failed outbox calls) stored on a node, a page at a time, oldest first.
 */
import { failedSendsFeature } from "../../features/failed-sends/feature.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import type { FailedSend } from "../../state/envelope/failed-sends.ts";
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
  readonly limit: number;
}

export interface RefusedReport {
  /** The number of matching refused sends, over all pages. */
  readonly count: number;
  /** The number of matching sends whose senders the principal may not see. */
  readonly hiddenCount: number;
  /** The number of partitions that this report covers. */
  readonly partitionCount: number;
  readonly page: readonly { readonly place: SendPlace; readonly send: RefusedSendView }[];
}

interface Found {
  readonly place: SendPlace;
  readonly send: FailedSend;
}

export function comparePlaces(a: SendPlace, b: SendPlace): number {
  return compareSends(a, b) || Number(a.sender > b.sender) - Number(a.sender < b.sender);
}

/**
 * Returns one page of refused sends (failed outbox calls). It scans the sending entities once, and
 * holds at most two pages in memory.
 */
export function refusedSendsOf(
  parts: NodeParts,
  { principal, sender: wanted, after, limit }: RefusedQuery,
): RefusedReport {
  const { registry, partitions } = parts;
  const visibility = new Visibility(principal, registry);
  const oldest = new Oldest<Found>(limit, (a, b) => comparePlaces(a.place, b.place));
  let count = 0;
  let hiddenCount = 0;
  const isWanted = filterOf(wanted);
  for (const kept of parts.feature(failedSendsFeature)?.index.senders() ?? []) {
    const sender = kept.name;
    if (!isWanted(sender)) continue;
    count += kept.count;
    if (!visibility.seesName(sender)) {
      hiddenCount += kept.count;
      continue;
    }
    for (const send of eachFailed(kept)) {
      const { hybridTime, writer, number } = send;
      const place = { hybridTime, writer, number, sender };
      if (after !== undefined && comparePlaces(place, after) <= 0) continue;
      if (!oldest.offer({ place, send })) break;
    }
  }
  const page = oldest.take().map(({ place, send }) => ({
    place,
    send: refusedSendOf(place.sender, send, showsState(registry, place.sender)),
  }));
  const led = [...partitions.held()].filter(([, replica]) => replica.serving === "primary");
  return { count, hiddenCount, page, partitionCount: led.length };
}

export const sendersPageMax = 5_000;

/** Returns one page of the keys that keep or have dropped failed sends, sorted by name. */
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
