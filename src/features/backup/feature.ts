/** Exports, imports, backups and restores. */
import type { Feature, Runtime } from "../../runtime/feature.ts";
import type { Admission, Hooks } from "../../runtime/hooks.ts";
import { answering } from "../../runtime/operations.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { timersFeature } from "../timers/feature.ts";
import { adoptionOperation, adoptOperation } from "./adopt-operation.ts";
import { attachmentsOperation, attachmentsQuery } from "./attachments.ts";
import { stillReserved } from "./cut-entry.ts";
import { cutOperation, decisionOperation, HeldCuts } from "./held-cuts.ts";
import { batchOperation, loadOperation } from "./load-rows.ts";
import { mayPause, pauseCluster, pauseOperations } from "./pause.ts";
import { placeholderHooks } from "./placeholders.ts";
import { restorationOperation, restoreOperation } from "./restore-key.ts";
import { StagedLoads } from "./staged-loads.ts";
import { endCut, keepCut, takeCut, type Cut } from "./take-cut.ts";

export interface Backups extends Hooks {
  readonly cuts: HeldCuts;
  /** The ids of the loads that this node drives (`load-rows.ts`). It finishes them before it leaves. */
  readonly loads: Set<string>;
  /** Takes a cut: a snapshot of all partitions at one instant. */
  takeCut(): Promise<Cut>;
  keepCut(id: string): void;
  endCut(id: string): void;
  mayPause(): Promise<boolean>;
  pause(at: number): Promise<boolean>;
}

export const backupFeature: Feature<Backups> = (runtime) => {
  const timers = runtime.use(timersFeature).driver;
  const cuts = new HeldCuts(runtime);
  const loads = new Set<string>();
  const staged = new StagedLoads(runtime);
  const placeholders = placeholderHooks(runtime);
  let isDraining = false;
  return {
    ...placeholders,
    cuts,
    loads,
    onPartition: (partition, leads) => {
      placeholders.onPartition(partition);
      if (!leads) staged.partitionEnded(partition);
    },
    onNode: ({ type }) => void (isDraining ||= type === "draining"),
    pendingWork: () => {
      if (loads.size > 0) return "writes the rows of a key";
      if (!isDraining) return undefined;
      const { count, isProgressing } = placeholders.reports.placeholders();
      return count > 0 && isProgressing ? "has keys that are being restored" : undefined;
    },
    takeCut: () => takeCut(runtime),
    keepCut: (id) => keepCut(runtime, id),
    endCut: (id) => endCut(runtime, id),
    mayPause: () => mayPause(runtime),
    pause: (at) => pauseCluster(runtime, at),
    operations: {
      ...pauseOperations(runtime),
      [adoptOperation]: adoptionOperation(runtime, staged, timers),
      [attachmentsOperation]: attachmentsQuery(runtime),
      [restoreOperation]: restorationOperation(runtime, staged),
      [loadOperation]: batchOperation(runtime, staged),
      ...answering(cutOperation, ({ input }) => cuts.answer(input)),
      ...answering(decisionOperation, ({ input }) => cuts.answerDecision(input)),
    },
    admit: (turn, entity) => {
      if (entity.isReserved) return admitToReserved(turn, runtime);
      if (staged.holds(entity.name)) return admitToLoading(turn, runtime);
      if (!isDraining || turn.operation.name !== adoptOperation) return undefined;
      const error = turnError(turn, "unavailable", "another cluster takes over: repeat this there");
      return { type: "refused", error };
    },
  };
};

/**
 * Decides whether a call may run on a key that is reserved for a restore in progress. Only the
 * restore or an import may write the key, and only if its owners have free memory.
 */
function admitToReserved(turn: Turn, runtime: Runtime): Admission | undefined {
  const { name } = turn.operation;
  if (name !== restoreOperation && name !== adoptOperation && name !== loadOperation) {
    const error = turnError(turn, "unavailable", `it ${stillReserved}`);
    return { type: "refused", error };
  }
  return refusalIfFull(turn, runtime);
}

/** While a key's new rows arrive, its old state can be read, but no handler may change it. */
function admitToLoading(turn: Turn, runtime: Runtime): Admission | undefined {
  const { name, isQuery, isInternal } = turn.operation;
  if (name === loadOperation) return refusalIfFull(turn, runtime);
  if (isQuery || isInternal) return undefined;
  const error = turnError(turn, "unavailable", "an import, restore or rewind is replacing it");
  return { type: "refused", error };
}

function refusalIfFull(turn: Turn, { memory }: Runtime): Admission | undefined {
  const full = memory.fullOwner(turn.request.address.partition, false);
  if (full === undefined) return undefined;
  const message = `${full} has no memory left for it: add a node, or give the nodes more memory`;
  return { type: "refused", error: turnError(turn, "overloaded", message) };
}
