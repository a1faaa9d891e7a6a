/**
 * Places orders at a fixed rate, and then lets the cluster rest. Beside a commit, both clusters run
 * at the same time and take turns order by order, so whatever else the machine does hits both.
 */
import { setTimeout as pause } from "node:timers/promises";
import { Fleet, type FleetOptions } from "../../lib/fleet.ts";
import { closed, open } from "../../lib/load.ts";
import type { SubjectName } from "../../lib/subjects.ts";
import { judgeRepetitions, type JudgedTarget } from "../../lib/verdicts.ts";
import {
  everydayBench,
  everydayFigures,
  labelOf,
  ordersPerS,
  type EverydayFigure,
} from "./bench.ts";

interface Options extends FleetOptions {
  readonly repetitions: number;
  readonly against: string | undefined;
}

/** One cluster's figures, with a value for each repetition. */
type Figures = Record<EverydayFigure, readonly number[]>;

const { name } = everydayBench;
const load = open(ordersPerS);
/** The records of a call end a minute after it, and the cluster is idle once that is written down. */
const fullSize = {
  warmUpCount: 3_000,
  roundMs: 15_000,
  calmingMs: 60_000,
  gapMs: 15_000,
  idleMs: 4_000,
};
const smokeSize = { warmUpCount: 20, roundMs: 500, calmingMs: 200, gapMs: 0, idleMs: 200 };
type Size = typeof fullSize;

export async function measureEveryday(options: Options): Promise<JudgedTarget[]> {
  const { against, repetitions, smoke } = options;
  const subjects: SubjectName[] =
    against === undefined ? ["everyday"] : ["tree-everyday", "baseline-everyday"];
  const fleets: Fleet[] = [];
  try {
    for (const subject of subjects) fleets.push(await Fleet.start(subject, options));
    const [own, other] = await measureAll(fleets, smoke ? smokeSize : fullSize, repetitions);
    return (Object.keys(everydayFigures) as EverydayFigure[]).flatMap((figure) => {
      const shown = judgeRepetitions({ name, says: labelOf(figure) }, own![figure]);
      if (other === undefined) return shown;
      const ratios = own![figure].map((value, index) => value / other[figure][index]!);
      return [
        shown,
        judgeRepetitions({ name, says: `  the same at ${against}` }, other[figure]),
        judgeRepetitions({ name, says: `  the ratio of the two`, atMost: 1 }, ratios),
      ];
    });
  } finally {
    for (const fleet of fleets) await fleet.end();
  }
}

async function measureAll(fleets: readonly Fleet[], size: Size, count: number): Promise<Figures[]> {
  const together = <T>(run: (fleet: Fleet, index: number) => Promise<T>) =>
    Promise.all(fleets.map(run));
  const round = () =>
    together(async (fleet, index) => {
      await pause((index * 1_000) / ordersPerS / fleets.length);
      return fleet.run(load, { warmUpMs: 0, measureMs: size.roundMs });
    });

  // An application at this rate has its code compiled only after some minutes, which this skips.
  const burst = closed(8, { callCount: size.warmUpCount });
  await together((fleet) => fleet.run(burst, { warmUpMs: 0, measureMs: 0 }));
  await together((fleet) => fleet.audit());
  // Rounds follow each other without a pause, so each pays for as many timers as it sets.
  await round();
  const rounds = await repeat(count, round);
  const calming = await together((fleet) => fleet.percentOfCore(size.calmingMs));
  await pause(size.gapMs);
  const idle = await repeat(count, () => together((fleet) => fleet.percentOfCore(size.idleMs)));
  await together((fleet) => fleet.audit());

  return fleets.map((_, index) => {
    const own = rounds.map((all) => all[index]!);
    return {
      order: own.map(({ serverUsPerCall }) => serverUsPerCall / 1_000),
      busy: own.map(({ serverUsPerCall }) => (100 * serverUsPerCall * ordersPerS) / 1e6),
      calming: [calming[index]!],
      idle: idle.map((all) => all[index]!),
      p50: own.map(({ p50Us }) => p50Us / 1_000),
      p99: own.map(({ p99Us }) => p99Us / 1_000),
    };
  });
}

async function repeat<T>(count: number, run: () => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  while (results.length < count) results.push(await run());
  return results;
}
