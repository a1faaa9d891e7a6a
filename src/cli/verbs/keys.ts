/** `latticework keys cart`: lists a function's keys that have state, one per line. */
import { connected } from "../connected.ts";
import { givenNode } from "../given-node.ts";
import type { RunVerb } from "../verb.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [functionName = "", prefix = ""] = invocation.words;
  const { limit } = invocation.options;
  const options = { prefix, limit: limit === undefined ? undefined : Number(limit) };
  await connected(invocation, async (client) => {
    let first: string | undefined;
    for await (const key of client.keys(functionName, options)) {
      first ??= key;
      terminal.result(key, () => key);
    }
    if (first === undefined) terminal.comment("no matching keys have state");
    else terminal.next(["state", "get", `${functionName}/${first}`, ...givenNode(invocation)]);
  });
};
