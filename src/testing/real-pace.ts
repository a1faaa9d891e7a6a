/** Slows virtual time down, so that work outside the simulation does not miss virtual deadlines. */
import { setTimeout } from "../platform/node/unfaked.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";

const sliceMs = 10;

/** Runs the simulation no faster than real time, until `condition` holds. */
export async function runAtRealPace(time: VirtualTime, condition: () => boolean): Promise<void> {
  while ((await time.run({ condition, untilAt: time.now + sliceMs })) !== "condition")
    await new Promise((resolve) => setTimeout(resolve, sliceMs));
}
