/** Brings the tasks of `functions.ts` into their states. */
import { until } from "../../../../scripts/cluster/until.ts";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";
import { ids, type Known } from "./functions.ts";

const statuses: Readonly<Record<string, string>> = {
  cancelled: "running",
  ended: "ending",
  notified: "running",
};

export async function fill([node]: readonly LatticeNode[]): Promise<void> {
  const job = (id: string) => node!.get<Known["job"]>("job", id);
  for (const id of ids) {
    await job(id).start();
    await until(`it is ${id}`, 30_000, async () => {
      const [task] = await job(id).tasks();
      return (
        task?.status === (statuses[id] ?? id) &&
        (id === "ended" || !["first", undefined].includes(task.step))
      );
    });
  }
  await job("notified").notify();
  await job("cancelled").cancel();
}
