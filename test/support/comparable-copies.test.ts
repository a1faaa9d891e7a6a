import assert from "node:assert/strict";
import { test } from "node:test";
import { comparableCopies } from "./comparable-copies.ts";

const entities = [{ functionName: "f", key: "k" }];

/** The hashes that two owners show, where each answer is made of the node and the number of its question. */
async function hashesOf(
  answer: (node: string, question: number) => { watermark: number; contentHash: number },
): Promise<unknown[]> {
  let question = 0;
  const nodes = ["a", "b"].map((id) => ({
    id,
    copies: () => {
      const rest = { partition: 0, digest: 1, stampMs: 0, plain: {} };
      return Promise.resolve([{ ...rest, ...answer(id, question++) }]);
    },
  }));
  const [copies] = (await comparableCopies(nodes, entities, () => ["a", "b"])).values();
  return [...copies!.values()].map((copy) => copy?.contentHash);
}

test("equal copies are shown as equal although the watermark moves between two answers", async () => {
  const moving = (_: string, question: number) =>
    question === 0 ? { watermark: 10, contentHash: 7 } : { watermark: 25, contentHash: 8 };
  assert.deepEqual(await hashesOf(moving), [8, 8]);
});

test("copies that differ are shown so, also where a watermark stays behind", async () => {
  const firstOnly = (_: string, question: number) => ({ watermark: 10, contentHash: question });
  assert.deepEqual(await hashesOf(firstOnly), [0, 1]);
  const stuck = (node: string) =>
    node === "a" ? { watermark: 25, contentHash: 8 } : { watermark: 10, contentHash: 7 };
  assert.deepEqual(await hashesOf(stuck), [8, 7]);
});
