/**
 * `latticework cancel chat/alice --task ID`: cancels a task, or with `--timer` a timer. The id is
 * passed as an option because it may begin with a dash.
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
  const { task, timer, force, yes } = invocation.options;
  const [kind, id, other] =
    timer === undefined ? (["task", task, timer] as const) : (["timer", timer, task] as const);
  if (typeof id !== "string" || id === "" || other !== undefined) {
    throw new UsageError("name either a task with --task or a timer with --timer", inspect);
  }
  const operator = await Operator.reach(invocation);
  const warning = cancelWarning(kind, id, name);
  if (yes !== true && !(await terminal.confirm(warning))) {
    throw new UsageError(`${warning} To confirm, add --yes`);
  }
  const query = `${kind}=${encodeURIComponent(id)}${force === true ? "&force=true" : ""}`;
  await operator.send(`cancel/${encodeURIComponent(name)}?${query}`, "");
  terminal.result({ key: name, cancelled: id }, () =>
    printable(`canceled ${kind} ${id} of ${name}`),
  );
  terminal.next(inspect);
};
