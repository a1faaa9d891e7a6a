/** The hooks take their types from the functions. */
import type { QueriesOf, Result } from "../../src/entry/main.ts";
import { createHooks } from "../../src/entry/react.ts";
import type { Functions } from "../react/functions.ts";

const { useWatch, usePages, useCall } = createHooks<Functions>();
declare const id: string | undefined;

const log = useWatch((client) => id && client.get("log", id).watch("read"));
if (log.status === "live") log.value satisfies string;
// @ts-expect-error -- it may be loading
log.value satisfies string;
declare const initial: Result<QueriesOf<Functions["log"]>["read"]>;
initial satisfies string;
useWatch((client) => client.get("log", "a").watch("read"), { initial });
// @ts-expect-error -- the initial value has another type
useWatch((client) => client.get("log", "a").watch("read"), { initial: 1 });
// @ts-expect-error -- a call is not a watch
useWatch((client) => client.get("log", "a").read());

const { items } = usePages((client, cursor) =>
  client.get("guard", "g").watch("search", { cursor, limit: 1 }),
);
items[0]!.result satisfies number | null;

const { call } = useCall(
  (client, key: string, text: string) => client.get("log", key).append(text),
  {
    optimistic(guess, key) {
      key satisfies string;
      guess.updateAll("guard", "search", (page, { input }) => ({ ...page, count: input.limit }));
      // @ts-expect-error -- there is no such query
      guess.updateAll("log", "append", (text) => text);
      // @ts-expect-error -- a guess has the type of the value
      guess.updateAll("log", "read", () => 1);
    },
  },
);
call("a", "text");
// @ts-expect-error -- the text is missing
call("a");
