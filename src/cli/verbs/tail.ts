/** `latticework tail order/17`: a key's events, and each new one until Ctrl-C. */
import type { EntityEvent, EventsOptions } from "latticework";
import { printable } from "../../views/wording.ts";
import { connectedToAll } from "../connected.ts";
import { targetOf } from "../target.ts";
import { timeText } from "../time-text.ts";
import { jsonOf } from "../values.ts";
import type { RunVerb } from "../verb.ts";

/** A key's handle, whose event types are unknown to the command line. */
interface Followable {
  events(options: EventsOptions): AsyncIterable<EntityEvent>;
}

export const run: RunVerb = async (invocation, terminal) => {
  const { functionName, key } = targetOf(invocation.words[0]);
  const after = invocation.options["after"] as string | undefined;
  await connectedToAll(invocation, async (client) => {
    const handle = client.get(functionName, key) as unknown as Followable;
    const events = handle.events({ after })[Symbol.asyncIterator]();
    process.once("SIGINT", () => void events.return?.());
    terminal.comment(terminal.paint("dim", `${functionName}/${key}, live; Ctrl-C ends it`));
    for (let next = await events.next(); next.done !== true; next = await events.next()) {
      const { type, at, cursor } = next.value;
      const data = jsonOf(next.value.data);
      terminal.result({ type, data, at, cursor }, () =>
        [timeText(at), cursor, type, printable(JSON.stringify(data))].join("  "),
      );
    }
  });
};
