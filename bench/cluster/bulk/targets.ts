/** Times the ways of changing all links of one owner. */
import { Fleet, type FleetOptions } from "../../lib/fleet.ts";
import { closed } from "../../lib/load.ts";
import { median } from "../../lib/statistics.ts";
import { judgeValue, number, type JudgedTarget } from "../../lib/verdicts.ts";
import { bulkBench } from "./bench.ts";
import type { Work } from "./links.ts";

const { name } = bulkBench;
/** A transaction cannot take the larger number of keys. */
const fullSize = { few: 1_000, many: Number(process.env["BENCH_KEYS"] ?? 100_000), runCount: 3 };
const smokeSize = { few: 50, many: 600, runCount: 1 };
const timeoutMs = 1_800_000;
const shareOfLoopMax = 0.2;
const growthMax = 1.5;

export async function measureBulk(
  options: FleetOptions,
  isSmoke: boolean,
): Promise<JudgedTarget[]> {
  const { few, many, runCount } = isSmoke ? smokeSize : fullSize;
  const fleet = await Fleet.start("bulk", { ...options, timeoutMs });
  const targets: JudgedTarget[] = [];

  const once = (work: Work) => {
    const load = closed(1, { operation: JSON.stringify(work), callCount: 1 });
    return fleet.run(load, { warmUpMs: 0, measureMs: 0 });
  };

  async function secondsOf(work: Work): Promise<number> {
    await once({ ...work, isPreparation: true });
    return (await once(work)).maxUs / 1e6;
  }

  async function measure(work: Work): Promise<number> {
    const { way, verb, keyCount } = work;
    const times: number[] = [];
    if (keyCount === few) await secondsOf(work);
    do times.push(await secondsOf(work));
    while (keyCount === few && times.length < runCount);
    const says = `s for a ${way} to ${verb} ${number(keyCount)} keys`;
    targets.push(judgeValue({ name, says }, median(times)));
    return median(times);
  }

  try {
    for (const verb of ["update", "delete"] as const) {
      const loop = await measure({ way: "loop", verb, keyCount: few });
      const small = await measure({ way: "job", verb, keyCount: few });
      const large = await measure({ way: "job", verb, keyCount: many });
      const share = `the job's time to ${verb}, beside the loop's`;
      const growth = `its time for each of ${number(many)} keys, beside ${number(few)}`;
      targets.push(
        judgeValue({ name, says: share, limit: shareOfLoopMax }, small / loop),
        judgeValue({ name, says: growth, limit: growthMax }, large / many / (small / few)),
      );
    }
    return targets;
  } finally {
    await fleet.end();
  }
}
