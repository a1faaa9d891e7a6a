/** `POST /admin/cancel/chat/alice?task=ID`: cancels a task as `ctx.cancelTask` does. */
import { quote } from "../../definition/checks/known-names.ts";
import { cancelTaskOperation } from "../../features/tasks/context.ts";
import { LatticeError } from "../../model/error.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";

/**
 * Cancels the task named by `?task=`, and returns its id.
 * @param name `function/key`
 * @throws LatticeError `invalid_argument`; `not_found` if the key has no such task
 */
export async function cancelTask(
  { parts }: LatticeNode,
  name: string,
  query: string,
): Promise<string> {
  const id = new URLSearchParams(query).get("task") ?? "";
  if (id === "" || !name.includes("/")) {
    const usage = "post to /admin/cancel/FUNCTION/KEY?task=ID, with an id from /admin/inspect";
    throw new LatticeError("invalid_argument", usage);
  }
  if ((await parts.caller.change(name, cancelTaskOperation, id)) === true) return id;
  throw new LatticeError("not_found", `${name} has no task ${quote(id)}: it may have ended`);
}
