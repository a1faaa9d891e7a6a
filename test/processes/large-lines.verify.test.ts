/** Real nodes whose heap is smaller than the line of one of their keys. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Project } from "./project.ts";

const functions = `
  import { crdt, defineFunction } from "latticework";
  export const room = defineFunction({
    state: { rows: crdt.table() },
    handlers: {
      grow({ state: { rows } }) {
        for (let count = 0; count < 100; count++) rows.set(rows.size, "€".padEnd(10_000));
      },
    },
    queries: { size: ({ state }) => state.rows.size },
  });`;

test("a full table is restored and imported into a heap as small as the one that held it", async (t) => {
  const project = new Project(t, { "functions.mjs": functions });
  project.env = { NODE_OPTIONS: "--max-old-space-size=96 --max-semi-space-size=4" };
  const state = async (words: string, { address }: { address: string }): Promise<void> => {
    const { how, stderr } = await project.run(["state", ...words.split(" "), "--node", address]);
    assert.equal(how, 0, stderr);
  };
  const first = await project.start();
  const room = (await project.connect([first]))("room", "€");
  for (let count = 0; count < 62; count++) await room["grow"]!();
  await state("backup backup", first);
  await state("export export.ndjson", first);

  for (const words of ["restore backup", "import export.ndjson"]) {
    const node = await project.start();
    await Promise.race([state(words, node), node.process.ended]);
    assert.doesNotMatch(node.process.output, /out of memory/);
    assert.equal(await (await project.connect([node]))("room", "€")["size"]!(), 6_200);
  }
});
