/** Takes a cut, and has every node upload its part. */
import type { PartitionId } from "../../../model/ids.ts";
import type { Timer } from "../../../platform/platform.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Backups } from "../../backup/feature.ts";
import type { Instant } from "../format/instant.ts";
import { instantAfter, nothingUploaded, planAfter, type Parent } from "./next-instant.ts";
import { answerMs, unchangedRequest, uploadRequest, type UploadOrder } from "../requests.ts";
import { cutOfSurvivors, type Survey } from "../aside/survivors.ts";
import { measureWall } from "../wall-clock.ts";

/** An upload may take any time. It fails when the link to its node breaks. */
const uploadMs = 86_400_000;
/** Nodes drop a cut unless they are asked to keep it. */
const keepMs = 10_000;

interface SaveOptions extends Pick<UploadOrder, "generation" | "isAside" | "asideName"> {
  /** The partitions to save whole in any case. */
  readonly rewritten?: readonly PartitionId[];
  /** The copies to save instead of a normal cut. A partition that has none stays as in the parent. */
  readonly survivors?: Survey | undefined;
}

/** Whether the cluster is known to be as it was at an instant. This pauses no call. */
export async function isUnchangedSince({ requests }: Runtime, instant: Instant): Promise<boolean> {
  const marks = instant.partitions.map(({ mark }) => mark);
  const counts = await requests.askAll(unchangedRequest, marks, { timeoutMs: answerMs });
  return counts.reduce<number>((sum, count) => sum + (count ?? 0), 0) === marks.length;
}

/**
 * Saves the cluster's data, and returns the instant that lists it, which is yet to be written.
 * @param parent must have been committed before this call
 * @throws LatticeError if no cut is possible, or an upload fails
 */
export async function saveCut(
  runtime: Runtime,
  backups: Backups,
  parent: Parent | undefined,
  { rewritten, survivors, ...how }: SaveOptions,
): Promise<Instant> {
  const { requests, routes, scheduler } = runtime;
  const plan = planAfter(parent?.instant, routes.partitionCount, rewritten);
  const {
    id: cut,
    at,
    holders,
  } = await (survivors === undefined
    ? backups.takeCut()
    : cutOfSurvivors(runtime, backups, survivors, plan.since));
  const wallAhead = measureWall(runtime);
  const keep = (): Timer =>
    scheduler.after(keepMs, () => {
      backups.keepCut(cut);
      timer = keep();
    });
  let timer = keep();
  try {
    const uploads = [...new Set(holders)].map((node) => {
      const partitions = [...holders.keys()].filter((partition) => holders[partition] === node);
      if (node === "") return Promise.resolve(nothingUploaded(parent?.instant, partitions));
      const order = { ...plan, ...how, cut, partitions };
      return requests.ask(node, uploadRequest, order, { timeoutMs: uploadMs });
    });
    const uploaded = await Promise.all(uploads);
    const moment = { at, wallAheadMs: await wallAhead };
    return instantAfter(parent, plan, { ...how, ...moment }, uploaded);
  } finally {
    timer.cancel();
    backups.endCut(cut);
  }
}
