/** `latticework where cart/alice`: which nodes have a key. */
import type { KeyPlace } from "latticework/node";
import { givenNode } from "../given-node.ts";
import { targetOf } from "../target.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const { functionName, key } = targetOf(invocation.words[0]);
  const operator = await Operator.reach(invocation);
  const path = [functionName, key].map(encodeURIComponent).join("/");
  const place = await operator.get<KeyPlace>(`where/${path}`);
  terminal.result(place, () => {
    const { primary, owners, partition } = place;
    const copies = owners.filter((owner) => owner !== primary).join(", ");
    return `${primary} runs its calls; copies: ${copies || "none"}; partition ${partition}`;
  });
  terminal.next(["watch", `${functionName}/${key}`, ...givenNode(invocation)]);
};
