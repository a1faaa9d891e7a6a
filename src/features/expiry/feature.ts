/** Expiry: `ttlMs`, `ctx.expireIn` and `onExpire`. */
import type { Feature } from "../../runtime/feature.ts";
import { timersFeature } from "../timers/feature.ts";
import { ExpirySweep } from "./expiry-sweep.ts";
import { expiryInTurns, timersOf } from "./expiry-turns.ts";

export const expiryFeature: Feature = (runtime) => {
  runtime.use(timersFeature).driver.addRule((entity, timers) => timersOf(entity, timers, runtime));
  const sweep = new ExpirySweep(runtime);
  return {
    ...expiryInTurns(runtime),
    onCommit: (partition, entity, cause) => {
      if (entity.expireAt !== undefined && cause !== "fork") sweep.note(partition, entity);
    },
    onPartition: (partition, leads) => {
      if (!leads) sweep.partitionEnded(partition);
    },
    onNode: ({ type }) => {
      if (type === "memory-short") sweep.makeRoom();
    },
  };
};
