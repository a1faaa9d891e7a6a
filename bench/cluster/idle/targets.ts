/** Writes and searches many orders, and then measures the node's processor time without calls. */
import { Fleet, type FleetOptions } from "../../lib/fleet.ts";
import { closed } from "../../lib/load.ts";
import { judgeValue, number, type JudgedTarget } from "../../lib/verdicts.ts";
import { orderCounts } from "../realworld/data.ts";
import { idleBench } from "./bench.ts";

const { name } = idleBench;
const percentMax = 0.5;
/** The first period is long enough for V8 to shrink the heap, which it does once a process falls idle. */
const fullSize = { keyCount: orderCounts.many, packingS: 120, restS: 20 };
const smokeSize = { keyCount: 2_000, packingS: 1, restS: 1 };

export async function measureIdle(
  options: FleetOptions,
  isSmoke: boolean,
): Promise<JudgedTarget[]> {
  const { keyCount, packingS, restS } = isSmoke ? smokeSize : fullSize;
  const fleet = await Fleet.start("new-orders", { ...options, sharesCores: true });
  try {
    await fleet.run(closed(128, { callCount: keyCount }), { warmUpMs: 0, measureMs: 0 });
    const packing = await fleet.percentOfCore(packingS * 1_000);
    const rest = await fleet.percentOfCore(restS * 1_000);
    const says = `% of a core in the ${packingS} s after ${number(keyCount)} keys were written`;
    return [
      judgeValue({ name, says }, packing),
      judgeValue({ name, says: `% of a core in the next ${restS} s`, limit: percentMax }, rest),
    ];
  } finally {
    await fleet.end();
  }
}
