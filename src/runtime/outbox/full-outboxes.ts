/** Finds the outboxes that stay full, for `status` and `doctor`. */
import { entityName, type EntityName } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { carriesEvent } from "../../state/envelope/feed.ts";
import { outboxRoom, sendBytes } from "../../state/envelope/outbox.ts";
import type { Sender } from "./sender.ts";

declare module "../hooks.ts" {
  interface FeatureReports {
    fullOutboxes(): readonly FullOutbox[];
  }
}

interface FullOutbox {
  readonly sender: EntityName;
  /** The target whose calls take the most room. */
  readonly target: EntityName;
}

/** Calls that have waited for less than this are ordinary back-pressure. */
const waitedMsMin = 5_000;
/** A turn's sends fit together or not at all, so turns are refused before all room is taken. */
const fullShare = 0.75;
const listedMax = 10;

/** @param now the cluster time in milliseconds */
export function fullOutboxes(senders: Iterable<Sender>, now: number): FullOutbox[] {
  const found: FullOutbox[] = [];
  for (const sender of senders) {
    const target = fillerOf(sender, now);
    if (target !== undefined) found.push({ sender: sender.name, target });
    if (found.length === listedMax) break;
  }
  return found;
}

function fillerOf({ pending }: Sender, now: number): EntityName | undefined {
  const old = [...pending].filter(
    (send) => !carriesEvent(send) && now - hybridTimeToMs(send.hybridTime) >= waitedMsMin,
  );
  const isByCount = old.length >= fullShare * outboxRoom.count;
  const bytes = old.reduce((total, send) => total + sendBytes(send), 0);
  if (!isByCount && bytes < fullShare * outboxRoom.bytes) return undefined;
  const loads = new Map<EntityName, number>();
  for (const send of old) {
    const target = entityName(send.functionName, send.key);
    loads.set(target, (loads.get(target) ?? 0) + (isByCount ? 1 : sendBytes(send)));
  }
  return [...loads].sort((a, b) => b[1] - a[1])[0]![0];
}
