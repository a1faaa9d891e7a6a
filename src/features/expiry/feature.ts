/** Expiry: `ttlMs`, `ctx.expireIn` and `onExpire`. */
import type { Feature } from "../../runtime/feature.ts";
import { timersFeature } from "../timers/feature.ts";
import { keepExpiredTimers } from "./expired-timers.ts";
import { ExpirySweep } from "./expiry-sweep.ts";
import { failedExpiry, keptExpiry } from "./failed-expiry.ts";
import { expiryInTurns, timerCountOf, timersOf } from "./expiry-turns.ts";
import { OldKeys } from "./old-keys.ts";

export const expiryFeature: Feature = (runtime) => {
  const { driver } = runtime.use(timersFeature);
  driver.addRule({
    timersOf: (entity, timers) => timersOf(entity, timers, runtime),
    countOf: (name, summary, count) => timerCountOf(name, summary, count, runtime),
    keptCall: (timer, entity) => keptExpiry(timer, entity, runtime),
  });
  const sweep = new ExpirySweep(runtime);
  const oldKeys = new OldKeys(runtime);
  return {
    ...expiryInTurns(runtime, (name) => driver.delivery.expiryIsAwaited(name)),
    ...failedExpiry(runtime),
    beforeCommit: (turn) => keepExpiredTimers(runtime, turn),
    onCommit: (partition, entity, cause) => {
      if (cause === "fork") return;
      const { name, expireAt } = entity;
      if (expireAt !== undefined) sweep.note(partition, name, entity);
      oldKeys.committed(partition, entity, expireAt);
    },
    onDormant: (partition, name, summary, isDormant) => {
      if (!isDormant) return;
      sweep.note(partition, name, summary);
      oldKeys.dormant(partition, name, summary.expireAt);
    },
    // A key that a wrong clock has marked as expired still runs its timers.
    wakeAt: (_, { lapsedAt, expireAt, wakeAt }) =>
      lapsedAt > 0 && Math.max(wakeAt, runtime.clusterNow()) < expireAt ? wakeAt : Infinity,
    onPartition: (partition, leads) => {
      if (!leads) sweep.partitionEnded(partition);
      oldKeys.partitionChanged(partition, leads);
    },
    reports: { oldKeys: () => oldKeys.counts },
    onNode: ({ type }) => {
      if (type === "memory-short") sweep.makeRoom();
      else if (type === "linked" || type === "unlinked") sweep.linksChanged();
    },
  };
};
