/** Timers: `ctx.schedule`, `ctx.whileConnected`, and the turns that they start. */
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { presentClients, presentOperation } from "./leases.ts";
import { timerMembers } from "./schedule.ts";
import { TimerDriver } from "./timer-driver.ts";
import { takeTimer } from "./timer-turn.ts";

export const timersFeature = (runtime: Runtime) => {
  const driver = new TimerDriver(runtime);
  return {
    driver,
    context: timerMembers(runtime),
    operations: { [presentOperation]: { runsOn: "node", respond: presentClients(runtime) } },
    beforeHandler: (turn) => takeTimer(turn, runtime),
    onCommit: (partition, entity, cause) => {
      if (cause !== "fork") driver.entityChanged(partition, entity);
    },
    onPartition: (partition, leads) => {
      if (!leads) driver.partitionEnded(partition);
    },
  } satisfies Hooks & { driver: TimerDriver };
};
