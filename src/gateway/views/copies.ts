/**
 * Compares the copies of a key. They are read independently, so a change in progress shows as a
 * difference.
 */
import type { LatticeNode } from "../../node/lattice-node.ts";
import { reportOf } from "../../node/reports/reports.ts";
import { checkStateReader, seesAllState } from "../../runtime/clients/state-access.ts";
import { changesOf } from "../../views/changes.ts";
import type { CopyView } from "../../views/views.ts";
import type { AdmittedRequest } from "../authorization.ts";

/**
 * Reads a key from each of its owners, and reports the differences. With `?state`, the first copy
 * comes with its state as it is stored.
 * @throws LatticeError `permission_denied` if the principal may not watch the state
 */
export async function copiesOf(
  node: LatticeNode,
  request: AdmittedRequest,
  functionName: string,
  key: string,
): Promise<readonly CopyView[]> {
  checkStateReader(node.registry, { functionName, key }, request.principal);
  const words = [functionName, key, String(seesAllState(request.principal))];
  const { primary, owners } = node.where(functionName, key);
  const ids = [...new Set([primary, ...owners])].filter((id) => id !== "");
  const reports = await Promise.all(ids.map((id) => reportOf(node.parts, id, "copy", words)));
  const first = reports.find((report) => report !== undefined);
  const showsState = new URLSearchParams(request.query).has("state");
  return ids.map((id, index) => {
    const role = id === primary ? "primary" : "copy";
    const report = reports[index];
    if (report === undefined) return { node: id, role };
    const { state, ...figures } = report;
    const held = { ...figures, differences: changesOf(first!.state, state) };
    return { node: id, role, held: report === first && showsState ? { ...held, state } : held };
  });
}
