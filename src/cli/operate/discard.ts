/** `latticework discard`: drops `ctx.send` calls that wait in a key's outbox. */
import { counted, printable } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import { targetOf } from "../target.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [sender = "", id] = invocation.words;
  const to = invocation.options["to"] as string | undefined;
  targetOf(sender);
  const inspect = ["inspect", sender, ...givenNode(invocation)];
  if (to === "" || (to === undefined) === (id === undefined))
    throw new UsageError("name either the id of one send, or a function or key with --to", inspect);
  const operator = await Operator.reach(invocation);
  const route = printable(to === undefined ? `of ${sender}` : `of ${sender} to ${to}`);
  const warning = `${to === undefined ? "1 send" : "The pending sends"} ${route} will never be delivered.`;
  if (invocation.options["yes"] !== true && !(await terminal.confirm(warning)))
    throw new UsageError(`${warning} To confirm, add --yes`);
  const query = new URLSearchParams(to === undefined ? { id: id! } : { to });
  const path = `discard/${encodeURIComponent(sender)}?${String(query)}`;
  const { count } = await operator.send<{ count: number }>(path, "");
  if (to === undefined)
    terminal.result({ sender, discarded: id }, () => `discarded ${id!} ${route}`);
  else
    terminal.result(
      { sender, to, count },
      () => `discarded ${counted(count, "pending send")} ${route}`,
    );
  terminal.next(inspect);
};
