/** A merge may pass the waiting change of a transaction, which must not drop what was merged. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { openBank } from "../bucket/bank.ts";
import { intercept } from "./stall.ts";

const page = defineFunction({
  whenSplit: "serve",
  state: { text: crdt.text() },
  handlers: {
    append: ({ state: { text } }, more: string) => text.insert(text.length, more),
    async shorten(ctx, other: string): Promise<void> {
      ctx.state.text.delete(0, 50_000);
      await ctx.get(page, other).append("shortened");
    },
    async rewrite(ctx, { text, other }: { text: string; other: string }): Promise<void> {
      ctx.state.text.delete(0, ctx.state.text.length);
      for (const letter of text.split("").reverse()) ctx.state.text.insert(0, letter);
      await ctx.get(page, other).append(".");
    },
  },
  queries: { text: (ctx) => ctx.state.text.toString() },
});

/** Opens three nodes, and finds a key on each of the first two. */
async function openPages() {
  const bank = await openBank({ partitionCount: 32, buggify: { historyBytes: 0 } }, { page });
  const { time, node } = bank;
  await bank.start(["a", "b", "c"], { bucket: undefined });
  await time.sleep(10_000);
  const keyOn = (id: string): string => {
    const { partitions } = node(id).parts;
    return Array.from({ length: 99 }, (_, at) => `p${at}`).find((key) =>
      partitions.isPrimary(partitions.partitionOf(`page/${key}`)),
    )!;
  };
  return { ...bank, root: keyOn("a"), other: keyOn("b") };
}

test("a text keeps the edit of a fork that is merged while its root prepares", async () => {
  const { time, cluster, node, root, other } = await openPages();
  const at = (id: string) => node(id).get<typeof page>("page", root);
  await time.settled(at("a").append(`${"x".repeat(50_000)}kept`));
  cluster.network.split(["a", "b"], ["c"]);
  await time.sleep(10_000);
  await time.settled(at("c").append(" forked"));
  intercept(node("b"), ({ type }, send) =>
    type === "prepared" ? void time.sleep(8_000).then(send) : send(),
  );
  const shortened = at("a").shorten(other);
  await time.sleep(100);
  cluster.network.heal();
  await time.settled(shortened);
  await time.sleep(10_000);
  assert.equal(await time.settled(at("a").text()), "kept forked");
});

test("a text that only transactions change loses its history", async () => {
  const { time, node, root, other } = await openPages();
  const handle = node("a").get<typeof page>("page", root);
  for (let count = 0; count < 200; count++)
    await time.settled(handle.rewrite({ text: `version ${count}`, other }));
  const { partitions } = node("a").parts;
  const name = `page/${root}`;
  const { bytes } = partitions.replica(partitions.partitionOf(name))!.glance(name)!.documents;
  assert.ok(bytes < 300, `${bytes} bytes`);
  assert.equal(await time.settled(handle.text()), "version 199");
});
