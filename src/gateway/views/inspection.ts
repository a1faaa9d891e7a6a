/** Builds the view for `latticework inspect`. */
import { isGranted } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { reportOf } from "../../node/reports/reports.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import { checkStateReader } from "../../runtime/clients/state-access.ts";
import type { InspectionView } from "../../views/views.ts";
import type { AdmittedRequest } from "../authorization.ts";

/**
 * Returns a key's pending work, such as timers, sends and tasks.
 * @param name `function/key`
 * @throws LatticeError `permission_denied` if the principal may neither watch the state nor
 *   operate, or the errors of `node.where`
 */
export async function inspectionOf(
  node: LatticeNode,
  request: AdmittedRequest,
  name: string,
): Promise<InspectionView> {
  const [functionName = "", ...rest] = name.split("/");
  const key = rest.join("/");
  demandInspection(node, request, functionName, key);
  const { primary } = node.where(functionName, key);
  const visibility = new Visibility(request.principal, node.registry);
  const work = await reportOf(node.parts, primary, "pendingWork", [name]);
  if (work === undefined) return { node: primary };
  const seesInputs = visibility.seesState(name);
  const failure = await reportOf(node.parts, primary, "migrationFailure", [name]);
  return {
    node: primary,
    ...(failure && {
      migrationFailure: visibility.mayOperate ? failure : { version: failure.version },
    }),
    work: {
      ...work,
      timers: work.timers.map((timer) => (seesInputs ? timer : { ...timer, input: undefined })),
      sends: work.sends.map((send) => visibility.send(name, send)),
      refused: work.refused.map((send) => visibility.refusedSend(send)),
      tasks: work.tasks.map((task) => ({
        ...task,
        lastError: visibility.taskError(task.lastError),
      })),
    },
  };
}

/** @throws LatticeError `permission_denied` if the principal may neither watch the key nor operate */
export function demandInspection(
  node: LatticeNode,
  request: AdmittedRequest,
  functionName: string,
  key: string,
): void {
  if (isGranted(request.principal, "operate")) return;
  checkStateReader(node.registry, { functionName, key }, request.principal);
}
