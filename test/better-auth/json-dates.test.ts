/** A `Date` in a field of type `json`. `processes/better-auth-upgrade.system.test.ts` adds the earlier releases. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { newRowOf, recordOf, rowOf, type Column } from "../../src/better-auth/values.ts";
import { open, storeUnchecked } from "./open.ts";

const at = new Date("2030-01-02T03:04:05.678Z");
const text = at.toISOString();
const additionalFields = {
  plan: { type: "json", required: false },
  tags: { type: "string[]", required: false },
} as const;
const model = "user";
type User = { id: string; plan: unknown; tags: unknown };

test("a Date in JSON reads as a Date, and a text that looks like one as a text", async (t) => {
  const { adapter } = await open(t, { user: { additionalFields } });
  const plan = { note: text, endsAt: at, steps: [text, { at }] };
  const data = { name: "ann", email: "ann@a", plan, tags: [at] };
  const created = await adapter.create<object, User>({ model, data });
  assert.deepEqual([created.plan, created.tags], [plan, [text]]);
  const ann = { model, where: [{ field: "plan", value: JSON.stringify(plan) }] };
  await adapter.update({ ...ann, update: { name: "Ann" } });
  assert.deepEqual((await adapter.findOne<User>(ann))?.plan, plan);

  const swapped = { note: at, endsAt: text, steps: [at, { at: text }] };
  for (const next of [swapped, JSON.parse(JSON.stringify(plan)) as object]) {
    await adapter.transaction(async (inner) => {
      assert.deepEqual((await inner.update<User>({ ...ann, update: { plan: next } }))?.plan, next);
    });
    assert.deepEqual((await adapter.findOne<User>(ann))?.plan, next);
  }
});

test("the JSON of older rows keeps its texts, and sorts among dates", async (t) => {
  const { cluster, adapter } = await open(t, { user: { additionalFields } });
  await storeUnchecked(cluster, model, { id: "old", email: "old@a", plan: JSON.stringify(at) });
  const [early, late] = [new Date(0), new Date(2 * at.getTime())];
  for (const plan of [late, early])
    await adapter.create({ model, data: { name: "a", email: `${plan.getTime()}@a`, plan } });
  const sortBy = { field: "plan", direction: "asc" } as const;
  const plans = (await adapter.findMany<User>({ model, sortBy })).map(({ plan }) => plan);
  assert.deepEqual(plans, [early, text, late]);
});

test("a row that is nearly full of dates is stored", async (t) => {
  const { adapter } = await open(t, { user: { additionalFields } });
  const plan = Array.from({ length: 38_000 }, (_, index) => (index % 2 === 0 ? at : text));
  await adapter.create({ model, data: { name: "ann", email: "ann@a", plan } });
  assert.deepEqual((await adapter.findMany<User>({ model }))[0]?.plan, plan);
});

const column: Column = {
  key: "plan",
  type: "json",
  keepsDates: true,
  refusesNull: false,
  isDemanded: false,
  fallback: null,
};
const columns = new Map([["plan", column]]);
const date = fc.date({ noInvalidDate: true });
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(
      date,
      date.map((one) => one.toISOString()),
      fc.string(),
      fc.constantFrom(1, null),
    ),
    fc.array(tie("value")),
    fc.dictionary(fc.constantFrom("", "2", "1", "b", "a"), tie("value"), { noNullPrototype: true }),
  ),
}));

test("any JSON with dates reads as it was written, and a stale list of dates counts for nothing", async () => {
  const holds = (plan: unknown[], next: unknown[]): void => {
    const row = newRowOf(columns, { plan });
    assert.deepEqual(recordOf(columns, row), { plan });
    assert.deepEqual(recordOf(columns, { ...row, ...rowOf(columns, { plan: next }) }), {
      plan: next,
    });
    const other = JSON.stringify([...plan, 0]);
    assert.deepEqual(recordOf(columns, { ...row, plan: other })["plan"], JSON.parse(other));
  };
  await fc.assert(fc.property(fc.array(value), fc.array(value), holds));
});
