/** Links whose owner changes or is deleted. `bulk.ts` and `run-job.ts` are those of docs/from-sql.md. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { defineFunction, transaction } from "latticework";
import { connect, type Client } from "latticework/client";
import { eachIndex } from "../../lib/each-index.ts";
import type { Caller, Subject } from "../../lib/subject.ts";
import { durableNodes } from "../durable-nodes.ts";
import { job, link, type Statement } from "./bulk.ts";
import { runJob } from "./run-job.ts";

/** What one call does. It is passed as the JSON text of a load's operation. */
export interface Work {
  readonly way: "job" | "loop";
  readonly verb: "update" | "delete";
  readonly keyCount: number;
  /** Whether to write the links of a new owner, which the next call then changes. */
  readonly isPreparation?: boolean;
}

const loop = defineFunction({
  deadlineMs: 300_000,
  handlers: {
    run: transaction(async (ctx, statement: Statement) => {
      for await (const { key } of ctx.find(link, { owner: statement.owner }))
        await ctx.get(link, key).execute(statement);
    }),
  },
});
const functions = { link, job, loop };
type Links = Client<typeof functions>;

export const links: Subject = {
  ...durableNodes(functions, 3),
  async connect(nodes) {
    const client = await connect<typeof functions>({ nodes });
    let owner = "";
    const of = (operation: string): Caller => {
      const work = JSON.parse(operation) as Work;
      if (work.isPreparation !== true) return changer(client, owner, work);
      return { call: () => write(client, (owner = randomUUID()), work.keyCount) };
    };
    return { call: () => Promise.resolve(), of };
  },
};

async function write(client: Links, owner: string, keyCount: number): Promise<void> {
  const save = (at: number) =>
    client.get("link", `${owner}/${at}`).save({ owner, url: `https://example.com/${at}` });
  await eachIndex(0, keyCount, save, 256);
  assert.equal(await countOf(client, owner), keyCount);
}

function changer(client: Links, owner: string, { way, verb, keyCount }: Work): Caller {
  const heir = `heir of ${owner}`;
  const statement: Statement = { owner, change: verb === "delete" ? verb : { owner: heir } };
  return {
    call: () =>
      way === "job" ? runJob(client, owner, statement) : client.get("loop", owner).run(statement),
    async check() {
      const counts = [await countOf(client, owner), await countOf(client, heir)];
      assert.deepEqual(counts, [0, verb === "delete" ? 0 : keyCount]);
    },
  };
}

async function countOf(client: Links, owner: string): Promise<number> {
  return (await client.total("link", { where: { owner } })).count;
}
