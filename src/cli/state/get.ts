/** `latticework state get cart/alice`: prints a key's current state, or with `--at` an earlier one. */
import { LatticeError } from "latticework";
import { instantText, strandedText } from "../../views/bucket-views.ts";
import type { CopyView } from "../../views/views.ts";
import { connected } from "../connected.ts";
import { givenNode } from "../given-node.ts";
import { Operator } from "../operate/operator.ts";
import { targetOf } from "../target.ts";
import type { Terminal } from "../terminal.ts";
import { timeOfFlag } from "../time-flag.ts";
import { jsonOf, jsonText, textOf } from "../values.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { pastOf } from "./past.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const { at } = invocation.options;
  if (typeof at === "string") return printPast(invocation, terminal, timeOfFlag("--at", at));
  const { functionName, key } = targetOf(invocation.words[0]);
  try {
    await connected(invocation, async (client) => {
      for await (const state of client.get(functionName, key).watch()) {
        terminal.result(jsonOf(state), () => textOf(state));
        break;
      }
    });
  } catch (error) {
    // A watch of the state fails in this way only if what is stored does not fit the code.
    if (!(error instanceof LatticeError) || error.code !== "handler_error") throw error;
    return printStored(invocation, terminal, error);
  }
  terminal.next(["watch", `${functionName}/${key}`, ...givenNode(invocation)]);
};

async function printStored(
  invocation: Invocation,
  terminal: Terminal,
  misfit: Error,
): Promise<void> {
  const { functionName, key } = targetOf(invocation.words[0]);
  const operator = await Operator.reach(invocation);
  const path = ["copies", functionName, key].map(encodeURIComponent).join("/");
  const copies = await operator.gather<readonly CopyView[]>(`${path}?state`);
  const state = copies.find(({ held }) => held?.state !== undefined)?.held!.state;
  if (state === undefined) throw misfit;
  terminal.result(state, () => jsonText(state));
  const warning = `This is the state as it is stored, because ${misfit.message}`;
  terminal.caveat({ warning }, warning);
}

async function printPast(invocation: Invocation, terminal: Terminal, time: number): Promise<void> {
  const [name = ""] = invocation.words;
  const target = targetOf(name);
  const { at, state, stranded } = await pastOf(await Operator.reach(invocation), target, time);
  const instant = instantText(at);
  if (state === undefined)
    throw new LatticeError("not_found", `${name} had no state at ${instant}`);
  terminal.result(state, () => jsonText(state));
  terminal.comment(`as it was at ${instant}`);
  if (stranded !== undefined) terminal.caveat({ stranded }, strandedText(stranded));
  terminal.next(["state", "rewind", name, "--to", instant, ...givenNode(invocation)]);
}
