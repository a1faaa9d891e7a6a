/** Exports, imports, backups and restores. */
import type { Feature } from "../../runtime/feature.ts";
import { timersFeature } from "../timers/feature.ts";
import { adoptionOperation, adoptOperation } from "./adopt-operation.ts";

export const backupFeature: Feature = (runtime) => {
  const timers = runtime.use(timersFeature).driver;
  return {
    operations: { [adoptOperation]: adoptionOperation(runtime, (name) => timers.hold(name)) },
  };
};
