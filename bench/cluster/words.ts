/** Searches by words in a small and a large index of the film titles of `vega-datasets`. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { connect } from "../../src/entry/client.ts";
import { crdt, defineFunction, words } from "../../src/entry/main.ts";
import { eachIndex } from "../lib/each-index.ts";
import { startNode } from "../lib/start-node.ts";
import type { Caller, Subject } from "../lib/subject.ts";
import { keyCounts, operationName, typedTexts } from "./word-searches.ts";

const matchCount = 10;

const defineFilm = () =>
  defineFunction({
    state: { film: crdt.register({ title: "", at: 0 }) },
    index: { text: words(({ film }) => film.value.title), at: ({ film }) => film.value.at },
    handlers: { set: (ctx, film: { title: string; at: number }) => ctx.state.film.set(film) },
  });
const functions = { small: defineFilm(), large: defineFilm() };

export const searchedByWords: Subject = {
  async serve() {
    return (await startNode({ functions, listen: { port: 0 }, logger: "silent" })).address;
  },
  async connect(nodes) {
    const client = await connect<typeof functions>({ nodes });
    const url = new URL("../data/movies.json", import.meta.resolve("vega-datasets"));
    const films = JSON.parse(readFileSync(url, "utf8")) as { Title: string }[];
    const callers = new Map<string, Caller>();
    for (const name of ["small", "large"] as const) {
      const keyCount = keyCounts[name];
      const rareWord = (at: number): string => `no${at % (keyCount / matchCount)}`;
      await eachIndex(0, keyCount, (at) => {
        const title = `${films[at % films.length]!.Title} (film, series ${rareWord(at)})`;
        return client.get(name, `k${at}`).set({ title, at });
      });
      for (const [search, typed] of Object.entries(typedTexts)) {
        const call = async (): Promise<void> => {
          const text = { words: typed(rareWord(Math.floor(Math.random() * keyCount))) };
          const found = client.find(name, { text }, { order: "at", limit: matchCount });
          assert.equal((await found.page()).items.length, matchCount);
        };
        await call();
        callers.set(operationName(search, keyCount), { call });
      }
    }
    const of = (operation: string): Caller => callers.get(operation)!;
    return { ...of(operationName("ten matches", keyCounts.small)), of };
  },
};
