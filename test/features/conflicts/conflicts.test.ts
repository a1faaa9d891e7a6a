/** What operators are told of writes that a merge has overridden. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const seat = defineFunction({
  whenSplit: "serve",
  state: { holder: crdt.register("") },
  handlers: { take: (ctx, name: string) => ctx.state.holder.set(name) },
});

test("an overridden write is logged with key and field, and doctor warns of it", async (t) => {
  const cluster = new VirtualCluster();
  t.after(() => cluster.end());
  cluster.settings = { functions: { seat } };
  await cluster.form(["a", "b", "c"]);
  const warnings = async (principal = anybody): Promise<string> => {
    const { healthy, findings } = await cluster.settled(doctorOf(cluster.node("a"), principal));
    assert.ok(healthy);
    return findings.flatMap(({ isWarning, what }) => (isWarning ? what : [])).join("\n");
  };
  assert.equal(await warnings(), "");
  for (const other of ["b", "c"]) cluster.network.cut("a", other);
  for (const host of ["a", "b"])
    await cluster.settled(cluster.node(host).get<typeof seat>("seat", "12F").take(host));
  cluster.network.healAll();
  await cluster.sleep(40_000);

  const logged = cluster.lines("warn").filter(({ message }) => message.includes("override"));
  assert.deepEqual(
    logged.map(({ fields }) => [fields["entity"], fields["field"]]),
    [["seat/12F", "holder"]],
  );
  assert.match(await warnings(), /^a has served without a majority/);
  assert.match(await warnings(), /overrode 1 acknowledged write, such as in holder of seat\/12F$/);
  assert.match(
    await warnings({ id: "o", grants: [{ may: ["observe"] }] }),
    /holder of a key of seat$/,
  );
});
