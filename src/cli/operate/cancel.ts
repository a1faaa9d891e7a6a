/**
 * `latticework cancel chat/alice --task ID`: cancels a task. The id is passed as an option because
 * it may begin with a dash.
 */
import { cancelWarning } from "../../views/failure-rows.ts";
import { printable } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import { targetOf } from "../target.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const { functionName, key } = targetOf(invocation.words[0]);
  const name = `${functionName}/${key}`;
  const inspect = ["inspect", name, ...givenNode(invocation)];
  const { task: id, yes } = invocation.options;
  if (typeof id !== "string" || id === "") throw new UsageError("name a task with --task", inspect);
  const operator = await Operator.reach(invocation);
  const warning = cancelWarning(id, name);
  if (yes !== true && !(await terminal.confirm(warning))) {
    throw new UsageError(`${warning} To confirm, add --yes`);
  }
  await operator.send(`cancel/${encodeURIComponent(name)}?task=${encodeURIComponent(id)}`, "");
  terminal.result({ key: name, cancelled: id }, () => printable(`canceled task ${id} of ${name}`));
  terminal.next(inspect);
};
