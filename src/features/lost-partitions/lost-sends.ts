/**
 * The sends and events that were pending when a lost partition was saved. Most have arrived since,
 * and their targets may have forgotten them, so delivering them again could run them twice.
 */
import { LatticeError } from "../../model/error.ts";
import { entityName, splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import { outboxCaller } from "../../runtime/outbox/outbox-caller.ts";
import { parkCalls, recordFailures } from "../../runtime/outbox/record-failures.ts";
import { ledReplica } from "../../runtime/scheduler/kept-between-steps.ts";
import { deliveryWindowMs } from "../../runtime/turns/retention.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import { freedOperation } from "../../state/housekeeping.ts";
import * as messages from "../events/messages.ts";
import { countQueued, hasBacklog, withdrawBacklog } from "../events/withdraw.ts";
import { askSurvivor } from "./ask-survivor.ts";
import type { Staged } from "./staged.ts";

/** Asks the primary of some targets what has become of sends to them. */
export const arrivalsRequest: RequestName<readonly Send[], readonly Arrival[]> = "(lost-arrivals)";

type Send = readonly [target: EntityName, caller: string, number: number, sentAt: number];
/**
 * A send that is `due` has not run. It is delivered, and so is one that was `refused`, which gets the
 * same answer again. Nodes of protocol 14 call both `due`.
 */
type Arrival = "done" | "due" | "refused" | "unknown";
/** What each lost partition is loaded from. */
type Sources = ReadonlyMap<PartitionId, unknown>;

export interface Settlement {
  /** The number of sends and events that may have arrived, and are kept as failed sends. */
  unknownCount: number;
  /**
   * The number of those that are delivered to loaded keys, and the functions of these keys. Nothing tells whether
   * their handlers ran after the instant, or what they did to keys that have survived.
   */
  repeatedCount: number;
  readonly repeatedAt: Set<string>;
}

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
    const known = replica.glance(target)?.dedupe.lookup(caller, { number, path: "" }, noneSettled);
    if (known?.type === "hit") return known.outcome.type === "ok" ? "done" : "refused";
    if (known?.type === "forgotten") return "done";
    // A record lasts at least until its send's delivery deadline (rule H9).
    return replica.forgottenBefore < sentAt + windowMs ? "due" : "unknown";
  });
}

/**
 * Removes the staged sends that have arrived, and keeps the sends and events that may have as
 * failed sends.
 */
export async function settleSends(
  runtime: Runtime,
  staged: Staged,
  sources: Sources,
): Promise<Settlement> {
  const error = new LatticeError(
    "unavailable",
    "its sender was loaded from the bucket, and it may have arrived before: check the target, then retry or discard it",
  );
  const { partitions, routes } = runtime;
  const settlement = { unknownCount: 0, repeatedCount: 0, repeatedAt: new Set<string>() };
  // A cluster that goes back to one instant as a whole has nothing to settle.
  if (sources.size === routes.partitionCount && new Set(sources.values()).size === 1)
    return settlement;
  const sourceOf = (name: EntityName): unknown => sources.get(partitions.partitionOf(name));
  // A target that is loaded from the same instant has the record if it has the effect.
  const isUndone = (sender: EntityName, call: SendRequest): boolean =>
    !passedOn.has(call.operation) && sourceOf(targetOf(call)) === sourceOf(sender);
  const noteRepeated = (target: EntityName, count: number): void => {
    if (count === 0 || sourceOf(target) === undefined || target.startsWith("latticework.")) return;
    settlement.repeatedCount += count;
    settlement.repeatedAt.add(splitEntityName(target).functionName);
  };
  for await (const entity of staged.entities()) {
    const { name } = entity;
    const entries = entity.outbox.entries.filter(({ operation }) => !repeatable.has(operation));
    if (entries.length === 0 && !hasBacklog(entity)) continue;
    const asked = entries.filter((entry) => !isUndone(name, entry));
    for (const entry of entries) if (isUndone(name, entry)) noteRepeated(targetOf(entry), 1);
    const arrivals = await askTargets(runtime, name, asked, sources);
    const withFate = (fate: Arrival) => asked.filter((entry) => arrivals.get(entry) === fate);
    const unknown = withFate("unknown").map((entry) => ({ entry, error }));
    settlement.unknownCount += unknown.length;
    staged.change(name, {}, (draft) => {
      draft.confirmSent(withFate("done"));
      recordFailures(draft, unknown);
    });
    if (!hasBacklog(entity)) continue;
    // An event in a feed has no number that its target could be asked about. But calls arrive in
    // order, so it cannot have overtaken the last send. A target without state remembers none.
    const lastFates = new Map(asked.map((entry) => [targetOf(entry), arrivals.get(entry)]));
    const isDue = (call: SendRequest): boolean =>
      isUndone(name, call) ||
      (lastFates.get(targetOf(call)) === "due" && !runtime.registry.isStateless(call.functionName));
    await staged.changeInSteps(name, (draft) => {
      const { calls, isDone } = withdrawBacklog(draft, runtime, isDue);
      parkCalls(draft, calls, error);
      settlement.unknownCount += calls.length;
      return isDone;
    });
    for (const [target, count] of countQueued(staged.find(name)!)) noteRepeated(target, count);
  }
  return settlement;
}

function targetOf({ functionName, key }: SendRequest): EntityName {
  return entityName(functionName, key);
}

async function askTargets(
  { partitions, routes, requests }: Runtime,
  sender: EntityName,
  entries: readonly OutboxEntry[],
  sources: Sources,
): Promise<Map<OutboxEntry, Arrival>> {
  const arrivals = new Map<OutboxEntry, Arrival>();
  const byNode = new Map<string, OutboxEntry[]>();
  for (const entry of entries) {
    const partition = partitions.partitionOf(targetOf(entry));
    const node = routes.primaryOf(partition);
    if (sources.has(partition)) arrivals.set(entry, "unknown");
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
