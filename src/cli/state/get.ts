/** `latticework state get cart/alice`: prints a key's current state. */
import { connected } from "../connected.ts";
import { givenNode } from "../given-node.ts";
import { targetOf } from "../target.ts";
import { jsonOf, textOf } from "../values.ts";
import type { RunVerb } from "../verb.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const { functionName, key } = targetOf(invocation.words[0]);
  await connected(invocation, async (client) => {
    for await (const state of client.get(functionName, key).watch()) {
      terminal.result(jsonOf(state), () => textOf(state));
      break;
    }
  });
  terminal.next(["watch", `${functionName}/${key}`, ...givenNode(invocation)]);
};
