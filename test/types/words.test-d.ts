/** The types of `words` and `all`. This file has nothing to run: it passes when it compiles. */
import { crdt, defineFunction, words } from "latticework";
import type { Client } from "latticework/client";

const state = { title: crdt.register(""), tags: crdt.set<string>(), year: crdt.max() };
const film = defineFunction({
  state: { title: crdt.register(""), tags: crdt.set<string>() },
  index: {
    text: words(({ title, tags }) => [title.value, ...tags.values()]),
    tag: ({ tags }) => [...tags.values()],
  },
  handlers: { name: (ctx, title: string) => ctx.state.title.set(title) },
});
const note = defineFunction({
  state,
  index: { text: words(({ title }) => title.value) },
  handlers: {},
});
// @ts-expect-error a number is no text
defineFunction({ state, index: { text: words(({ year }) => year.value) }, handlers: {} });

declare const client: Client<{ film: typeof film; note: typeof note }>;

for await (const { values } of client.find("film", { text: { words: "a" }, tag: { all: ["b"] } })) {
  values.text satisfies undefined;
  values.tag satisfies readonly string[];
}
client.total("note", { where: { text: { words: "a" } } });
// @ts-expect-error words are not compared whole
client.find("note", { text: "a" });
// @ts-expect-error words have no ranges
client.find("note", { text: { prefix: "a" } });
// @ts-expect-error an empty box is ""
client.find("film", { text: { words: undefined } });
// @ts-expect-error an array holds no words
client.find("film", { tag: { words: "a" } });
// @ts-expect-error the tags are strings
client.find("film", { tag: { all: [1] } });
