/** `/openapi.json`, judged by a validator and by a schema library. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Validator } from "@seriousme/openapi-schema-validator";
import { scope, type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { crdt, defineFunction, handler, internal } from "../../src/entry/main.ts";
import { startNode, type NodeOptions } from "../../src/entry/node.ts";

const tree = z.object({
  name: z.string(),
  get parts() {
    return z.array(tree);
  },
});

const shop = defineFunction({
  state: { sold: crdt.counter() },
  handlers: {
    buy: handler(z.object({ sku: z.string(), count: z.number().default(1) }), () => undefined),
    plant: handler(tree, () => undefined),
    on: handler(z.instanceof(Uint8Array), () => undefined),
    by: handler(v.string(), () => undefined),
    audit: internal(() => undefined),
  },
  queries: { price: handler(type({ sku: "string" }), () => 3) },
});
const echo = defineFunction({ handlers: { say: (_, text: string) => text } });

interface Document {
  readonly security: unknown;
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: object; readonly securitySchemes?: unknown };
}
interface Operation {
  readonly parameters: readonly object[];
  readonly requestBody: {
    readonly required: boolean;
    readonly content: { readonly "application/json": { schema: unknown } };
  };
}

/** The document of a node with these options, which a validator has accepted. */
async function documentOf(options: NodeOptions): Promise<Document> {
  await using node = await startNode({ ...options, listen: { port: 0 }, logger: "silent" });
  const text = await (await fetch(`${node.address.replace("ws:", "http:")}/openapi.json`)).text();
  const validator = new Validator();
  const { valid, errors } = await validator.validate(JSON.parse(text) as Record<string, unknown>);
  assert.ok(valid, JSON.stringify(errors));
  validator.resolveRefs();
  return JSON.parse(text) as Document;
}

const bodyOf = ({ paths }: Document, handlerName: string) =>
  paths[`/fn/shop/{key}/${handlerName}`]!["post"]!.requestBody;
const inputOf = (document: Document, handlerName: string) =>
  bodyOf(document, handlerName).content["application/json"].schema;
const named = (name: string) => ({ $ref: `#/components/schemas/${name}` });
const objectOf = (properties: object) => ({
  type: "object",
  properties,
  required: Object.keys(properties),
});
const taking = (schema: z.ZodType) => handler(schema, () => undefined);

test("a validator accepts the document, which has the schemas that libraries tell", async () => {
  const document = await documentOf({ functions: { shop, echo } });
  assert.deepEqual(Object.keys(document.paths).sort(), [
    "/fn/echo/{key}/say",
    "/fn/shop",
    ...["", "/buy", "/by", "/on", "/plant", "/price"].map((end) => `/fn/shop/{key}${end}`),
    "/fn/shop:holderOf",
    "/fn/shop:queryMany",
  ]);
  assert.deepEqual((inputOf(document, "buy") as { required: unknown }).required, ["sku"]);
  assert.deepEqual((inputOf(document, "price") as { required: unknown }).required, ["sku"]);
  assert.deepEqual([inputOf(document, "on"), inputOf(document, "by")], [{}, {}]);
  assert.deepEqual([document.security, document.components.securitySchemes], [[], undefined]);
});

test("named and recursive schemas stand under components, where generators look for them", async () => {
  const address = z.object({ city: z.string() }).meta({ id: "Address" });
  const { folder } = scope({ folder: { "parent?": "folder" } }).export();
  const handlers = {
    ship: taking(z.object({ to: address })),
    bill: taking(address),
    plant: taking(tree),
    file: handler(folder, () => undefined),
  };
  const document = await documentOf({ functions: { shop: defineFunction({ handlers }) } });
  assert.deepEqual(inputOf(document, "ship"), objectOf({ to: named("Address") }));
  assert.deepEqual(inputOf(document, "bill"), named("Address"));
  assert.deepEqual(inputOf(document, "file"), named("folder"));
  assert.deepEqual(
    { ...document.components.schemas, problem: undefined },
    {
      problem: undefined,
      Address: objectOf({ city: { type: "string" } }),
      folder: { type: "object", properties: { parent: named("folder") } },
      "shop.plant.input": objectOf({
        name: { type: "string" },
        parts: { type: "array", items: named("shop.plant.input") },
      }),
    },
  );
});

test("different schemas of one name stay apart, and data that looks like a reference stays", async () => {
  const boxOf = (content: z.ZodType) =>
    z.object({ default: content.meta({ id: "a/b 100%" }) }).meta({ id: "Problem" });
  const handlers = {
    text: taking(boxOf(z.string())),
    number: taking(boxOf(z.number())),
    data: taking(z.unknown().default({ $ref: "#" })),
  };
  const document = await documentOf({ functions: { shop: defineFunction({ handlers }) } });
  const schemas = document.components.schemas as Record<string, unknown>;
  const follow = (schema: unknown) => schemas[(schema as { $ref: string }).$ref.split("/")[3]!];
  for (const [name, kind] of Object.entries({ text: "string", number: "number" })) {
    const box = follow(inputOf(document, name)) as { properties: { default: unknown } };
    assert.deepEqual(follow(box.properties.default), { type: kind });
  }
  assert.deepEqual(inputOf(document, "data"), { default: { $ref: "#" } });
});

test("a part that JSON Schema cannot express leaves the rest of an input typed", async () => {
  const handlers = {
    zod: taking(z.object({ any: z.instanceof(Uint8Array), sku: z.string() })),
    ark: handler(type({ any: type.instanceOf(Uint8Array), sku: "string" }), () => undefined),
  };
  const document = await documentOf({ functions: { shop: defineFunction({ handlers }) } });
  for (const name of Object.keys(handlers)) {
    assert.deepEqual(inputOf(document, name), objectOf({ any: {}, sku: { type: "string" } }));
  }
});

test("an input is required if its schema demands one, and is a string in the query of a GET", async () => {
  const queries = { price: taking(z.object({})), list: taking(z.object({}).optional()) };
  const document = await documentOf({
    functions: { shop: defineFunction({ state: { sold: crdt.counter() }, handlers: {}, queries }) },
  });
  for (const [name, required] of Object.entries({ price: true, list: false })) {
    assert.equal(bodyOf(document, name).required, required);
    const [input] = document.paths[`/fn/shop/{key}/${name}`]!["get"]!.parameters;
    assert.deepEqual(
      { ...input, description: "" },
      { name: "input", in: "query", required, schema: { type: "string" }, description: "" },
    );
  }
});

test("with auth, the document tells generated clients to send a token", async () => {
  const auth = () => ({ id: "ann", grants: [{ may: ["observe" as const] }] });
  const { security, components } = await documentOf({ functions: { echo }, auth });
  assert.deepEqual(security, [{ token: [] }]);
  assert.deepEqual(components.securitySchemes, { token: { type: "http", scheme: "bearer" } });
});
