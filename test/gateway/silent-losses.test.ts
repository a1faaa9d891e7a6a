/** What a node cannot prevent, it reports. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { doctorOf } from "../../src/gateway/views/doctor.ts";
import { ofNodes } from "../../src/runtime/clients/access.ts";
import { openBank } from "../features/bucket/bank.ts";

test("doctor names a field whose kind a restart has changed", async () => {
  const bank = await openBank({ hasDisks: true });
  const findings = async () => {
    const view = await bank.time.settled(doctorOf(bank.node(), ofNodes));
    return view.findings.map(({ what }) => what).filter((what) => what.includes(".state."));
  };
  await bank.start(["a"]);
  await bank.fund();
  assert.deepEqual(await findings(), []);
  await bank.stop(["a"]);
  const changed = defineFunction({ state: { balance: crdt.register(0) }, handlers: {} });
  await bank.start(["a"], { functions: { account: changed } });
  assert.deepEqual(await findings(), [
    "account.state.balance has become a register, but holds a counter in some keys, which cannot use it",
  ]);
});
