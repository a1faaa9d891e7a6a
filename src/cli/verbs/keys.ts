/** `latticework keys cart`: lists a function's keys that have state, one per line. */
import { connected } from "../connected.ts";
import { givenNode } from "../given-node.ts";
import type { RunVerb } from "../verb.ts";
import { tellOmissions } from "./omissions.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [functionName = "", prefix = ""] = invocation.words;
  const { limit, partial } = invocation.options;
  const options = {
    prefix,
    partial: partial === true,
    limit: limit === undefined ? undefined : Number(limit),
  };
  await connected(invocation, async (client) => {
    let first: string | undefined;
    const keys = client.keys(functionName, options);
    for await (const key of keys) {
      first ??= key;
      terminal.result(key, () => key);
    }
    const isPart = tellOmissions(terminal, keys);
    if (first !== undefined)
      terminal.next(["state", "get", `${functionName}/${first}`, ...givenNode(invocation)]);
    else if (!isPart) terminal.comment("no matching keys have state");
  });
};
