/**
 * The sends that were pending when a lost partition was saved. Most have arrived since, and their
 * targets may have forgotten them, so delivering them again could run them twice.
 */
import { LatticeError } from "../../model/error.ts";
import { entityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import { outboxCaller } from "../../runtime/outbox/outbox-caller.ts";
import { recordFailures } from "../../runtime/outbox/record-failures.ts";
import { ledReplica } from "../../runtime/scheduler/kept-between-steps.ts";
import { deliveryWindowMs } from "../../runtime/turns/retention.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import { freedOperation } from "../../state/housekeeping.ts";
import { askSurvivor } from "./ask-survivor.ts";
import type { Staged } from "./staged.ts";

/** Asks the primary of some targets what has become of sends to them. */
export const arrivalsRequest: RequestName<readonly Send[], readonly Arrival[]> = "(lost-arrivals)";

type Send = readonly [target: EntityName, caller: string, number: number, sentAt: number];
/** A `due` send can be delivered without harm: it has not run, or was refused. */
type Arrival = "done" | "due" | "unknown";

const sendsAtOnce = 1_024;
const noneSettled = { received: 0, settled: 0 };

export function arrivalsOf(runtime: Runtime, sends: readonly Send[]): Arrival[] {
  const windowMs = runtime.buggify.deliveryWindowMs ?? deliveryWindowMs;
  return sends.map(([target, caller, number, sentAt]) => {
    const replica = ledReplica(runtime, runtime.partitions.partitionOf(target));
    const known = replica.glance(target)?.dedupe.lookup(caller, { number, path: "" }, noneSettled);
    if (known?.type === "hit") return known.outcome.type === "ok" ? "done" : "due";
    if (known?.type === "forgotten") return "done";
    // A record lasts at least until its send's delivery deadline (rule H9).
    return replica.forgottenBefore < sentAt + windowMs ? "due" : "unknown";
  });
}

/**
 * Removes the staged sends that have arrived, and keeps those that may have as failed sends.
 * @param sources what each lost partition is loaded from
 * @returns the number of sends whose fate is unknown
 */
export async function settleSends(
  runtime: Runtime,
  staged: Staged,
  sources: ReadonlyMap<PartitionId, unknown>,
): Promise<number> {
  const error = new LatticeError(
    "unavailable",
    "its sender was loaded from the bucket, and it may have arrived before: check the target, then retry or discard it",
  );
  let unknownCount = 0;
  for await (const { name, outbox } of staged.entities()) {
    // Telling a claim key twice does no harm.
    const entries = outbox.entries.filter(({ operation }) => operation !== freedOperation);
    if (entries.length === 0) continue;
    const arrivals = await askTargets(runtime, name, entries, sources);
    const withFate = (fate: Arrival) => entries.filter((entry) => arrivals.get(entry) === fate);
    const unknown = withFate("unknown").map((entry) => ({ entry, error }));
    unknownCount += unknown.length;
    staged.change(name, {}, (draft) => {
      draft.confirmSent(withFate("done"));
      recordFailures(draft, unknown);
    });
  }
  return unknownCount;
}

async function askTargets(
  { partitions, routes, requests }: Runtime,
  sender: EntityName,
  entries: readonly OutboxEntry[],
  sources: ReadonlyMap<PartitionId, unknown>,
): Promise<Map<OutboxEntry, Arrival>> {
  const targetOf = ({ functionName, key }: OutboxEntry) => entityName(functionName, key);
  const own = sources.get(partitions.partitionOf(sender));
  const arrivals = new Map<OutboxEntry, Arrival>();
  const byNode = new Map<string, OutboxEntry[]>();
  for (const entry of entries) {
    const partition = partitions.partitionOf(targetOf(entry));
    const source = sources.get(partition);
    const node = routes.primaryOf(partition);
    // A target that is loaded from the same instant has the record if it has the effect.
    if (source !== undefined) arrivals.set(entry, source === own ? "due" : "unknown");
    else if (byNode.get(node)?.push(entry) === undefined) byNode.set(node, [entry]);
  }
  for (const all of byNode.values()) {
    for (let at = 0; at < all.length; at += sendsAtOnce) {
      const some = all.slice(at, at + sendsAtOnce);
      const sends = some.map((entry): Send => {
        const caller = outboxCaller(sender, entry.writer);
        return [targetOf(entry), caller, entry.number, hybridTimeToMs(entry.hybridTime)];
      });
      const partition = partitions.partitionOf(targetOf(some[0]!));
      const answers = await askSurvivor({ requests }, partition, arrivalsRequest, sends);
      some.forEach((entry, index) => arrivals.set(entry, answers[index]!));
    }
  }
  return arrivals;
}
