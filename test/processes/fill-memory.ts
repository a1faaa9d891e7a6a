/**
 * A node that is given more than fits into its small heap: `note` keeps its keys, so that new ones are
 * refused in the end; of `page` old ones go. Prints what became of both as JSON.
 */
import { crdt, defineFunction, type LatticeError } from "../../src/entry/main.ts";
import { startNode } from "../../src/entry/node.ts";

/** Calls at once. */
const width = 16;
/** Far more keys than fit. */
const keysMax = 2_000_000;

const state = { text: crdt.register("") };
const note = defineFunction({
  state,
  handlers: {
    write(ctx, text: string) {
      ctx.state.text.set(text);
    },
  },
  queries: { read: (ctx) => ctx.state.text.value },
});
const page = defineFunction({
  cache: true,
  state,
  handlers: {
    write(ctx, text: string) {
      ctx.state.text.set(text);
    },
  },
  queries: { read: (ctx) => ctx.state.text.value },
});

// Packed keys lie outside the heap, so small ones would take minutes to fill the node.
const [name = "note", text = "x".repeat(64_000)] = process.argv.slice(2);
const node = await startNode({
  functions: { note, page },
  listen: { port: 0 },
  logger: "silent",
});
const handleOf = (key: number) =>
  node.get(name === "page" ? "page" : "note", `k${key}`).with({ timeoutMs: 5_000 });

/** Writes so many keys from the first one on; returns what was refused. */
async function write(first: number, count: number): Promise<LatticeError | undefined> {
  const calls = Array.from({ length: count }, (_, n) => handleOf(first + n).write(text));
  const ends = await Promise.allSettled(calls);
  return ends.find((end) => end.status === "rejected")?.reason as LatticeError | undefined;
}

let written = 0;
let refusal: LatticeError | undefined;
// Of a cache as much again as would have filled the node.
while (refusal === undefined && written < keysMax) {
  if (name === "page" && node.status().counters.evicted > written / 2) break;
  refusal = await write(written, width);
  written += width;
}
const { memory, full } = node.status();
// What is there is served on, however often.
let served = 0;
for (let round = 0; round < 20 && name === "note"; round += 1) {
  const error = await write((round * width) % (written / 2), width);
  if (error !== undefined) throw error;
  served += width;
}
const last = await handleOf(written - width - 1).read();
const { evicted } = node.status().counters;
const refused = refusal && { code: refusal.code, retryable: refusal.retryable };
const isThere = last === text;
console.log(JSON.stringify({ written, refused, memory, full, served, evicted, isThere }));
await node.leave();
