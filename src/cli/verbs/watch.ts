/**
 * `latticework watch cart/alice`: prints a key's state or a query result, then every update until
 * Ctrl-C.
 */
import { connectedToAll } from "../connected.ts";
import { targetOf } from "../target.ts";
import type { RunVerb } from "../verb.ts";
import { inputOf, jsonOf, textOf } from "../values.ts";

/** A key's handle, whose queries are unknown to the command line. */
interface Watchable {
  watch(query?: string, input?: unknown): AsyncIterable<unknown>;
}

export const run: RunVerb = async (invocation, terminal) => {
  const [target, query, input] = invocation.words;
  const { functionName, key } = targetOf(target);
  await connectedToAll(invocation, async (client) => {
    const handle = client.get(functionName, key) as unknown as Watchable;
    const value = input === undefined ? undefined : inputOf(input, terminal);
    const states = handle.watch(query, value)[Symbol.asyncIterator]();
    process.once("SIGINT", () => void states.return?.());
    terminal.comment(terminal.paint("dim", `${functionName}/${key}, live; Ctrl-C ends it`));
    let last = "";
    for (let next = await states.next(); next.done !== true; next = await states.next()) {
      const text = textOf(next.value);
      // After the loss of a node the present state comes once more.
      if (text !== last) terminal.result(jsonOf(next.value), () => text);
      last = text;
    }
  });
};
