/**
 * The sends and events that were pending when a lost partition was saved. Most have arrived since,
 * and their targets may have forgotten them, so delivering them again could run them twice. That
 * holds for a loaded target too: it has lost the effect, but the keys that its handler reached have not.
 */
import { LatticeError } from "../../model/error.ts";
import { entityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { epochOf } from "../../model/term.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import { outboxCaller } from "../../runtime/outbox/outbox-caller.ts";
import { ledReplica } from "../../runtime/scheduler/kept-between-steps.ts";
import { deliveryWindowMs } from "../../runtime/turns/retention.ts";
import type { Entity } from "../../state/entity.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import { freedOperation } from "../../state/housekeeping.ts";
import * as messages from "../events/messages.ts";
import { callsLeft, hasBacklog, withdrawBacklog } from "../events/withdraw.ts";
import { askSurvivor } from "./ask-survivor.ts";
import type { Settlement } from "./settlement.ts";
import type { Staged } from "./staged.ts";

/** Asks the primary of some targets what has become of sends to them. */
export const arrivalsRequest: RequestName<readonly Send[], readonly Arrival[]> = "(lost-arrivals)";

type Send = readonly [target: EntityName, caller: string, number: number, sentAt: number];
/**
 * A send that is `due` has not run. It is delivered, and so is one that was `refused`, which gets the
 * same answer again.
 */
type Arrival = "done" | "due" | "refused" | "unknown";
/** What each lost partition is loaded from. */
type Sources = ReadonlyMap<PartitionId, unknown>;

/** The calls that do no harm if they arrive twice. */
const repeatable = new Set([
  freedOperation,
  messages.followOperation,
  messages.enrolOperation,
  messages.vacantOperation,
]);
/** The calls whose targets only pass an event on to other keys, which may have survived. */
const passedOn = new Set([messages.relayOperation, messages.rerouteOperation]);

const sendsAtOnce = 1_024;
const noneSettled = { received: 0, settled: 0 };

export function arrivalsOf(runtime: Runtime, sends: readonly Send[]): Arrival[] {
  const windowMs = runtime.buggify.deliveryWindowMs ?? deliveryWindowMs;
  return sends.map(([target, caller, number, sentAt]) => {
    const replica = ledReplica(runtime, runtime.partitions.partitionOf(target));
    const recorded = recordedArrival(replica.glance(target), caller, number);
    if (recorded !== undefined) return recorded;
    // A partition that was itself recovered, as by an earlier attempt, may have lost the record.
    if (epochOf(replica.history?.at.synced) > 0) return "unknown";
    // A record lasts at least until its send's delivery deadline (rule H9).
    return replica.forgottenBefore < sentAt + windowMs ? "due" : "unknown";
  });
}

function recordedArrival(
  target: Entity | undefined,
  caller: string,
  number: number,
): Arrival | undefined {
  const known = target?.dedupe.lookup(caller, { number, path: "" }, noneSettled);
  if (known?.type === "hit") return known.outcome.type === "ok" ? "done" : "refused";
  return known?.type === "forgotten" ? "done" : undefined;
}

/**
 * Removes the staged sends that have arrived, and keeps the sends and events that may have as
 * failed sends, as far as there is room.
 */
export async function settleSends(
  runtime: Runtime,
  staged: Staged,
  sources: Sources,
  settlement: Settlement,
): Promise<void> {
  const error = new LatticeError(
    "unavailable",
    "its sender was loaded from the bucket, and it may have arrived before: check the target, then retry or discard it",
  );
  const { partitions, routes, walkPacer } = runtime;
  // A cluster that goes back to one instant as a whole has nothing to settle.
  if (sources.size === routes.partitionCount && new Set(sources.values()).size === 1) return;
  const sourceOf = (name: EntityName): unknown => sources.get(partitions.partitionOf(name));
  // A built-in key that is loaded from the same instant has the record if it has the effect, and
  // runs no handler that could have reached other keys.
  const isUndone = (sender: EntityName, call: SendRequest): boolean =>
    call.functionName.startsWith("latticework.") &&
    !passedOn.has(call.operation) &&
    sourceOf(targetOf(call)) === sourceOf(sender);
  for await (const entity of staged.entities()) {
    const { name } = entity;
    const entries = entity.outbox.entries.filter(({ operation }) => !repeatable.has(operation));
    if (entries.length === 0 && !hasBacklog(entity)) continue;
    const asked = entries.filter((entry) => !isUndone(name, entry));
    const arrivals = await askTargets(runtime, name, asked, { staged, sources });
    const withFate = (fate: Arrival) => asked.filter((entry) => arrivals.get(entry) === fate);
    const reserve = settlement.roomAt(entity);
    staged.change(name, {}, (draft) => {
      draft.envelope.confirm(withFate("done"));
      for (const entry of withFate("unknown")) {
        if (reserve([entry])) draft.envelope.park(entry, error);
        else settlement.overflow.add(entry);
      }
    });
    if (!hasBacklog(entity)) continue;
    // An event in a feed has no number that its target could be asked about. But calls arrive in
    // order, so it cannot have overtaken the last send.
    const lastFates = new Map(asked.map((entry) => [targetOf(entry), arrivals.get(entry)]));
    const isDue = (call: SendRequest): boolean =>
      isUndone(name, call) || lastFates.get(targetOf(call)) === "due";
    const choices = { isDue, takes: (call: SendRequest) => reserve([call]) };
    await staged.changeInSteps(name, (draft) => {
      const { calls, isDone } = withdrawBacklog(draft, runtime, choices);
      for (const call of calls) draft.envelope.parkUnsent(call, error);
      return isDone;
    });
    for (const [call, count] of callsLeft(staged.find(name)!, runtime)) {
      if (!isDue(call)) settlement.overflow.add(call, count);
      if (walkPacer.mustWait()) await walkPacer.wait("");
    }
  }
}

function targetOf({ functionName, key }: SendRequest): EntityName {
  return entityName(functionName, key);
}

async function askTargets(
  { partitions, routes, requests }: Runtime,
  sender: EntityName,
  entries: readonly OutboxEntry[],
  { staged, sources }: { readonly staged: Staged; readonly sources: Sources },
): Promise<Map<OutboxEntry, Arrival>> {
  const arrivals = new Map<OutboxEntry, Arrival>();
  const byNode = new Map<string, OutboxEntry[]>();
  for (const entry of entries) {
    const target = targetOf(entry);
    const partition = partitions.partitionOf(target);
    const node = routes.primaryOf(partition);
    if (sources.has(partition)) {
      // The records of a target in another batch are out of reach.
      const loaded = staged.has(target) ? staged.find(target) : undefined;
      const caller = outboxCaller(sender, entry.writer);
      arrivals.set(entry, recordedArrival(loaded, caller, entry.number) ?? "unknown");
    } else if (byNode.get(node)?.push(entry) === undefined) byNode.set(node, [entry]);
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
