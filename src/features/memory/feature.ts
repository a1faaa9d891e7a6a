/**
 * Handles memory pressure. When a node that owns a partition is low on memory, new keys are
 * refused, tables stop growing, the keys of functions with `cache` are evicted, and idempotency keys
 * are remembered for a shorter time.
 */
import type { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Admission, Hooks } from "../../runtime/hooks.ts";
import { nothing, turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Entity } from "../../state/entity.ts";
import { Backlog } from "./backlog.ts";
import { Caches } from "./caches.ts";
import { IdempotencyKeys, type ShortenedKeys } from "./idempotency-keys.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    shortenedKeys(): ShortenedKeys;
  }
}

/**
 * The retry delay for a call refused for lack of memory. It is long, because memory is freed
 * slowly.
 */
const retryAfterMs = 10_000;
/** A backlog of sends may be gone much sooner. */
const backlogRetryMs = 500;

export const memoryFeature = (runtime: Runtime) => {
  const backlog = new Backlog(runtime);
  const caches = new Caches(runtime);
  const idempotencyKeys = new IdempotencyKeys(runtime);
  return {
    caches,
    admit: (turn, entity) =>
      refusalOfNewKey(turn, entity, runtime) ?? refusalOfColdKey(turn, runtime),
    beforeCommit: (turn) => {
      if (turn.draft!.writesRows) checkRoomForRows(turn, runtime);
      if (turn.draft!.hasOutput && mayWait(turn) && backlog.isTooLarge) throw tooManyPending(turn);
      if (hasIdempotencyKey(turn)) idempotencyKeys.beforeCommit(turn);
    },
    ifUsed: {
      by: ({ settings }) => settings.cache,
      afterTurn: ({ operation, request, heldBy }) => {
        if (operation.isInternal || heldBy > 0) return;
        if (operation.isUpkeep !== true) caches.used(request.address);
      },
    },
    onPartition: (partition, leads) => {
      if (leads) return;
      caches.partitionEnded(partition);
      idempotencyKeys.partitionEnded(partition);
    },
    onNode: (event) => {
      if (event.type === "memory-short") {
        caches.makeRoom(event.node, event.share);
        idempotencyKeys.makeRoom();
      } else if (event.type === "memory-ample") caches.hasRoom();
    },
    reports: { shortenedKeys: () => idempotencyKeys.shortened },
    counters: () => ({ evicted: caches.evictedCount }),
    metrics: () => [
      {
        name: "evicted_total",
        help: "cached keys that had to make room",
        value: caches.evictedCount,
      },
    ],
  } satisfies Hooks & { caches: Caches };
};

/** The other keys of a transaction record no result. */
function hasIdempotencyKey(turn: Turn): boolean {
  return turn.request.metadata.number === 0 && turn.isProtected && turn.draft!.hasResult;
}

function refusalOfNewKey(turn: Turn, entity: Entity, { memory }: Runtime): Admission | undefined {
  const { operation, request } = turn;
  if (!operation.mayCreate || entity.stateBytes > 0 || turn.isStateless) return undefined;
  const node = memory.fullOwner(request.address.partition, operation.function.settings.cache);
  if (node === undefined) return undefined;
  return { type: "refused", error: shortOfMemory(turn, node, "new keys") };
}

/** Refuses to change a key that came from the disk, if it could neither go back nor stay in memory. */
function refusalOfColdKey(turn: Turn, { memory, partitions }: Runtime): Admission | undefined {
  if (memory.level !== "full" || !partitions.budget.isExhausted) return undefined;
  const replica = partitions.replica(turn.request.address.partition);
  if (!turn.operation.mayCreate || replica?.isBackedByLog(turn.name) !== true) return undefined;
  const why =
    "the node is short of memory and cannot write to its disk, so cold keys are read-only";
  const text = `${why}; ${nothing}: free up space on the disk, or repair it`;
  return { type: "refused", error: turnError(turn, "overloaded", text, { retryAfterMs }) };
}

/** Refuses to grow a table on a full node, which a few existing keys could otherwise exhaust. */
function checkRoomForRows(turn: Turn, { memory }: Runtime): void {
  const { operation, request } = turn;
  const node = memory.fullOwner(request.address.partition, operation.function.settings.cache);
  if (node !== undefined && turn.draft!.tableGrowth() > 0)
    throw shortOfMemory(turn, node, "more rows");
}

/** Deliveries must not be refused, because they free their senders. */
function mayWait({ operation, request }: Turn): boolean {
  return !operation.isInternal && !request.metadata.outbox;
}

function tooManyPending(turn: Turn): LatticeError {
  const why =
    "memory is full of sends or events that are not delivered yet, so handlers cannot send or emit";
  const advice = "try again; if this lasts, look for a receiver that is slow or hangs";
  return turnError(turn, "overloaded", `${why}; ${nothing}: ${advice}`, {
    retryAfterMs: backlogRetryMs,
  });
}

function shortOfMemory(turn: Turn, node: NodeId, refused: string): LatticeError {
  const why = `${node} is short of memory, and takes no ${refused}`;
  const advice =
    "give the nodes more memory, start more of them, or let idle keys move to disk with coldKeys (--cold-keys)";
  return turnError(turn, "overloaded", `${why}; ${nothing}: ${advice}`, { retryAfterMs });
}
