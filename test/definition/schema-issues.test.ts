/** The issues that real schema libraries find, on each way to the caller. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type } from "arktype";
import { crdt, defineFunction, handler, LatticeError, type StandardSchema } from "latticework";
import { createTestCluster } from "latticework/testing";
import * as v from "valibot";
import * as z from "zod";
import { applySchema } from "../../src/definition/handler.ts";
import { checkValue } from "../../src/model/value-check.ts";
import { nextOf } from "../support/next-of.ts";

const wrong = { name: "", tags: ["fine", ""] };
const zod = z.object({ name: z.string().min(1), tags: z.array(z.string().min(1)) });
const filled = v.pipe(v.string(), v.nonEmpty());
const schemas: Record<string, StandardSchema<typeof wrong>> = {
  Zod: zod,
  Valibot: v.object({ name: filled, tags: v.array(filled) }),
  "asynchronous Valibot": v.objectAsync({ name: filled, tags: v.array(filled) }),
  ArkType: type({ name: "string > 0", tags: "(string > 0)[]" }),
};

async function refusalOf(run: () => unknown): Promise<LatticeError> {
  try {
    await run();
  } catch (error) {
    return error as LatticeError;
  }
  assert.fail("the input was accepted");
}

for (const [library, schema] of Object.entries(schemas)) {
  test(`all issues of ${library} reach the caller`, async () => {
    const form = defineFunction({
      state: { saves: crdt.counter() },
      index: { saves: (state) => state.saves.value },
      handlers: { save: handler(schema, (ctx, _input) => ctx.state.saves.add(1)) },
      queries: { preview: handler(schema, (_, input) => input) },
    });
    const front = defineFunction({
      handlers: {
        async save(ctx) {
          const { message, issues = [] } = await refusalOf(() =>
            ctx.get(form, ctx.key).save(wrong),
          );
          ctx.fail("invalid_argument", message, { issues });
        },
      },
    });
    await using cluster = await createTestCluster({ functions: { form, front }, partitions: 8 });
    const client = await cluster.connect({ direct: false });
    const node = cluster.node("node-1");
    await client.get("form", "a").save({ name: "a", tags: [] });
    const { issues } = await refusalOf(() => client.get("form", "a").save(wrong));
    assert.deepEqual(
      issues?.map(({ path }) => path),
      [["name"], ["tags", 1]],
    );
    const page = client.find("form", {}).page({ query: "preview", input: wrong });
    for (const key of "abcd") {
      const ways = [
        () => client.get("form", key).save(wrong),
        () => node.get("form", key).save(wrong),
        () => client.get("front", key).save(),
        () => client.queryMany("form", [key], "preview", wrong),
        () => nextOf(client.get("form", key).watch("preview", wrong))(),
        () => page,
        () => nextOf(page.watch())(),
      ];
      for (const way of ways) assert.deepEqual((await refusalOf(way)).issues, issues, String(way));
    }
    const data = JSON.stringify({ issues, issueCount: 2 });
    const post = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(wrong),
    };
    const posted = await node.fetch(new Request("http://localhost/fn/form/a/save", post));
    assert.ok((await posted.text()).includes(data));
    const url = `http://localhost/fn/form/a/preview?input=${post.body}`;
    const stream = await node.fetch(new Request(url, { headers: { accept: "text/event-stream" } }));
    await cluster.advance(1_000);
    assert.ok((await stream.text()).includes(data));
  });
}

test("a flood of issues is cut and counted, and long texts stay well-formed", async () => {
  const tags = new Array<string>(5_000).fill("");
  const { data, issues = [] } = await refusalOf(() => applySchema(zod, { name: "a", tags }));
  assert.deepEqual(data, { issues, issueCount: 5_000 });
  assert.ok(issues.length > 100 && JSON.stringify(data).length < 34_000);
  const input = { [`a${"🙂".repeat(50_000)}`]: 1 };
  const long = await refusalOf(() => applySchema(v.record(v.string(), filled), input));
  assert.equal(long.issues?.length, 1);
  checkValue(long.data, "data");
});

test("data of another shape gives no issues", () => {
  for (const data of [
    null,
    "issues",
    { issues: 3 },
    { issues: [null] },
    { issues: [{ title: "a" }] },
  ])
    assert.ok(!("issues" in new LatticeError("invalid_argument", "no", { data })));
});

test("an input that is no value, and a handler's own findings, have issues too", async () => {
  const form = defineFunction({
    handlers: {
      parse: (ctx, input: { tags: number[] }) =>
        ctx.fail("invalid_argument", "no", { issues: zod.safeParse(input).error!.issues }),
      refuse: (ctx) => ctx.fail("invalid_argument", "no", { issues: [{ message: "closed" }] }),
    },
  });
  await using cluster = await createTestCluster({ functions: { form }, partitions: 8 });
  const handle = cluster.client.get("form", "a");
  await assert.rejects(handle.parse({ tags: [1, NaN] }), {
    message: "input.tags[1]: NaN is not a value",
    issues: [{ path: ["tags", 1], message: "NaN is not a value" }],
  });
  const { issues } = await refusalOf(() => handle.parse({ tags: [] }));
  assert.deepEqual(issues?.[0]?.path, ["name"]);
  await assert.rejects(handle.refuse(), { issues: [{ path: [], message: "closed" }] });
});
