/** Expiry: `ttlMs`, `ctx.expireIn` and `onExpire`. */
import type { Feature } from "../../runtime/feature.ts";
import { timersFeature } from "../timers/feature.ts";
import { ExpirySweep } from "./expiry-sweep.ts";
import { failedExpiry, keptExpiry } from "./failed-expiry.ts";
import { expiryInTurns, timerCountOf, timersOf } from "./expiry-turns.ts";

export const expiryFeature: Feature = (runtime) => {
  const { driver } = runtime.use(timersFeature);
  driver.addRule({
    timersOf: (entity, timers) => timersOf(entity, timers, runtime),
    countOf: (name, summary, count) => timerCountOf(name, summary, count, runtime),
    keptCall: (timer, entity) => keptExpiry(timer, entity, runtime),
  });
  const sweep = new ExpirySweep(runtime);
  return {
    ...expiryInTurns(runtime, (name) => driver.delivery.expiryIsAwaited(name)),
    ...failedExpiry(runtime),
    onCommit: (partition, entity, cause) => {
      if (entity.expireAt !== undefined && cause !== "fork")
        sweep.note(partition, entity.name, entity);
    },
    onDormant: (partition, name, summary, isDormant) => {
      if (isDormant) sweep.note(partition, name, summary);
    },
    // A key that a wrong clock has marked as expired still runs its timers.
    wakeAt: (_, { lapsedAt, expireAt, wakeAt }) =>
      lapsedAt > 0 && Math.max(wakeAt, runtime.clusterNow()) < expireAt ? wakeAt : Infinity,
    onPartition: (partition, leads) => {
      if (!leads) sweep.partitionEnded(partition);
    },
    onNode: ({ type }) => {
      if (type === "memory-short") sweep.makeRoom();
    },
  };
};
