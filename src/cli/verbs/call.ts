/** `latticework call cart/alice add tea`: calls a handler or query, and prints its result. */
import type { Reply } from "latticework";
import { connected } from "../connected.ts";
import { durationOf } from "../duration.ts";
import { givenNode } from "../given-node.ts";
import { operationOf } from "../operation-of.ts";
import { targetOf } from "../target.ts";
import type { RunVerb } from "../verb.ts";
import { inputOf, jsonOf, textOf } from "../values.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [target, operation = "", input] = invocation.words;
  const { functionName, key } = targetOf(target);
  const { timeout } = invocation.options;
  const timeoutMs = typeof timeout === "string" ? timeoutMsOf(timeout) : undefined;
  await connected(invocation, async (client) => {
    const handle = client.get(functionName, key).with({ reply: "full", timeoutMs });
    const call = operationOf(handle, operation);
    const startedAt = performance.now();
    const reply = (await (input === undefined
      ? call()
      : call(inputOf(input, terminal)))) as Reply<unknown>;
    const ms = Number((performance.now() - startedAt).toFixed(1));
    const { value, node, copies, degraded } = reply;
    terminal.result({ value: jsonOf(value), node, copies, degraded, ms }, () => textOf(value));
    const warning = degraded ? ", without a majority: it may be lost" : "";
    terminal.comment(
      `${terminal.paint("green", "●")} ${ms} ms on ${node}, ` + `copies: ${copies}${warning}`,
    );
  });
  terminal.next(["watch", `${functionName}/${key}`, ...givenNode(invocation)]);
};

/** Reads a number of milliseconds, or a time with its unit. */
function timeoutMsOf(text: string): number {
  const ms = Number(text);
  return Number.isNaN(ms) ? durationOf("--timeout", text, 1) : ms;
}
