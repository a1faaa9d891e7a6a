/** With `observe` alone, no route or stream of a node shows a user's key or message. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, on, transaction } from "../../src/entry/main.ts";
import { answerAdmin } from "../../src/gateway/admin/admin-route.ts";
import type { AdmittedRequest } from "../../src/gateway/authorization.ts";
import { anybody } from "../../src/runtime/clients/access.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";

const scraper = { id: "scraper", grants: [{ may: ["observe"] }] };
const fail = (what: string): never => {
  throw new Error(`secret ${what}`);
};

let isIndexBroken = false;
const patient = defineFunction({
  state: { name: crdt.register("") },
  index: { name: ({ name }) => (name.value !== "" && isIndexBroken ? fail("index") : "") },
  events: { booked: event<string>() },
  tasks: { bill: (task) => task.step("charge", () => fail("task"), { attempts: 1 }) },
  handlers: {
    book(ctx): void {
      ctx.state.name.set("secret name");
      ctx.send(patient, "secret-target").refuse("secret input");
      ctx.send(patient, "secret-target").crash("secret input");
      ctx.schedule("crash", { inMs: 100, id: "secret-timer" }, "secret input");
      ctx.emit("booked", "secret event");
      ctx.start("bill", null, { id: "secret-task" });
    },
    refuse: (ctx, _: string) => ctx.fail("failed_precondition", "secret refusal"),
    crash: (_, what: string) => fail(what),
    touch: transaction(async (ctx, others: string[]): Promise<void> => {
      ctx.state.name.set("");
      for (const key of others) await ctx.get(patient, key).touch([]);
    }),
  },
});
const ledger = defineFunction({
  state: {},
  follows: [on(patient.events.booked, () => "secret-ledger", "book")],
  handlers: { book: (_, what: string) => fail(what) },
});

test("no admin route shows an observer what an operator sees of users", async () => {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b", "c"], { functions: { patient, ledger }, partitionCount: 8 });
  const nodes = ["a", "b", "c"].map((id) => cluster.node(id));
  const ask = async (node: (typeof nodes)[0], page: string, principal: object) => {
    const query = page === "stats" ? "keys=10" : "";
    const request = {
      http: { method: "GET", headers: {} },
      path: page.split("/"),
      query,
      principal,
    };
    return (await answerAdmin(node, request as unknown as AdmittedRequest)).body;
  };
  const heard = { scraper: "", operator: "" };
  const readers = [
    ["scraper", scraper],
    ["operator", anybody],
  ] as const;
  for (const node of nodes)
    for (const [who, principal] of readers)
      void ask(node, "events", principal).then(async (lines) => {
        for await (const line of lines as AsyncIterable<string>) heard[who] += line;
      });
  const handle = nodes[0]!.get<typeof patient>("patient", "secret-key");
  await cluster.settled(handle.book());
  isIndexBroken = true;
  await cluster.settled(handle.crash("call").catch(() => undefined));
  await cluster.sleep(3_000);
  const stuckTransactions = { count: 1, problem: "stuck (patient/secret-root)", advice: "" };
  for (const node of nodes) node.parts.hooks.status.push(() => ({ stuckTransactions }));

  const message = await ask(nodes[0]!, "nothing", scraper).then(String, String);
  const pages = message.split("there is ").at(-1)!.split(", ");
  assert.ok(pages.includes("doctor"), message);
  for (const page of pages.filter((name) => name !== "events"))
    for (const path of [page, `${page}/patient`])
      for (const [who, principal] of readers)
        for (const node of nodes) {
          const body = await cluster.settled(ask(node, path, principal).catch(String));
          if (typeof body === "string") heard[who] += `\n${path} ${body}`;
        }
  assert.deepEqual(heard.scraper.match(/^.*secret.*$/gm), null);
  assert.match(heard.scraper, /"outbox.failed"/);
  for (const what of ["-key", "-target", "-timer", "-task", "-ledger", "-root", " refusal"])
    assert.match(heard.operator, new RegExp(`secret${what}`));
  await cluster.end();
});
