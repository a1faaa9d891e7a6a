/**
 * Two clusters have the same data and have shown the same lists, but only one keeps them all open.
 * They take turns at writes that touch one list, and then both rest.
 */
import { Fleet, type FleetOptions } from "../../lib/fleet.ts";
import { closed } from "../../lib/load.ts";
import type { Measurement } from "../../lib/measurement.ts";
import { median } from "../../lib/statistics.ts";
import { time } from "../../lib/tables.ts";
import { judgeValue, number, type JudgedTarget } from "../../lib/verdicts.ts";
import { liveListsBench } from "./bench.ts";
import { listKinds } from "./tracker.ts";

const { name } = liveListsBench;
const aims = { costRatio: 2, shownMs: 50, restPercent: 0.5 };
const fullSize = { listCount: 2_000, roundCount: 5, writeCount: 50, restMs: 3_000 };
const smokeSize = { listCount: 50, roundCount: 1, writeCount: 10, restMs: 200 };
const untimed = { warmUpMs: 0, measureMs: 0 };
const openersAtOnce = 32;

type Size = typeof fullSize;
type Pair<T> = readonly [many: T, one: T];

export async function measureLiveLists(
  options: FleetOptions,
  isSmoke: boolean,
): Promise<JudgedTarget[]> {
  const size = isSmoke ? smokeSize : fullSize;
  const fleets: Fleet[] = [];
  try {
    for (const operation of ["visit", "open"]) {
      const fleet = await Fleet.start("tracker", options);
      fleets.unshift(fleet);
      await fleet.run(closed(openersAtOnce, { operation, callCount: size.listCount - 1 }), untimed);
    }
    const pair = [fleets[0]!, fleets[1]!] as const;
    const targets: JudgedTarget[] = [];
    for (const kind of listKinds) targets.push(...(await measureWrites(pair, kind, size)));
    return [...targets, await measureRest(pair, size)];
  } finally {
    for (const fleet of fleets) await fleet.end();
  }
}

async function measureWrites([many, one]: Pair<Fleet>, operation: string, size: Size) {
  const load = closed(1, { operation, callCount: size.writeCount });
  const rounds: Pair<Measurement>[] = [];
  while (rounds.length < size.roundCount)
    rounds.push([await many.run(load, untimed), await one.run(load, untimed)]);
  const costUs = median(rounds.map(([{ serverUsPerCall }]) => serverUsPerCall));
  const lists = `${operation}, ${number(size.listCount)} open`;
  const says = `${lists}: processor time of a write (${time(costUs)}), beside 1 open`;
  return [
    judgeValue(
      { name, says, limit: aims.costRatio },
      median(rounds.map(([a, b]) => a.serverUsPerCall / b.serverUsPerCall)),
    ),
    judgeValue(
      { name, says: `${lists}: median ms until a write shows`, limit: aims.shownMs },
      median(rounds.map(([{ p50Us }]) => p50Us / 1_000)),
    ),
  ];
}

/** Each cluster's quietest round counts, because nodes pack keys and collect garbage at first. */
async function measureRest(fleets: Pair<Fleet>, { roundCount, restMs }: Size) {
  const [many = NaN, one = NaN] = await Promise.all(
    fleets.map(async (fleet) => {
      const percents: number[] = [];
      while (percents.length < roundCount) percents.push(await fleet.percentOfCore(restMs));
      return Math.min(...percents);
    }),
  );
  const says = `% of a core for untouched lists, beyond the ${number(one)} % without them`;
  return judgeValue({ name, says, limit: aims.restPercent }, many - one);
}
