/** The paths of a function's keys, searches, events and rows in the OpenAPI document. */
import { eventNamesOf } from "../features/events/declared.ts";
import { tableNamesOf } from "../features/rows/read-rows.ts";
import type { RegisteredFunction } from "../runtime/registry/registry.ts";
import type { Json } from "./openapi-schemas.ts";

const text = { type: "string" };
const flag = { type: "boolean" };
const number = { type: "number" };
const integer = { type: "integer" };
const scalar = { type: ["string", "number", "boolean", "null"] };
const end = { type: ["string", "number"] };
const range = objectOf({}, { gt: end, gte: end, lt: end, lte: end, prefix: text });
const prefix = { ...text, description: "Only keys that begin so" };
const limit = { ...integer, minimum: 1, description: "At most so many; 100 by default" };
const after = { ...text, description: "The `next` of the page before" };
const leftOut = {
  ...objectOf({
    count: integer,
    examples: listOf(objectOf({ key: text, reason: text }, { name: text })),
  }),
  description: "The keys that may belong in the result, but are left out of it",
};
const timeout = { $ref: "#/components/parameters/timeout" };

export function searchPaths({ name, definition }: RegisteredFunction, problem: Json): Json {
  const operation = (id: string, summary: string, result: Json): Json => ({
    operationId: `${name}:${id}`,
    tags: [name],
    summary,
    responses: {
      200: { description: summary, content: { "application/json": { schema: result } } },
      default: problem,
    },
  });
  const keys = {
    ...operation("keys", "A page of keys", objectOf({ keys: listOf(text), hasMore: flag })),
    parameters: parametersOf({ prefix, after: { ...text, description: "The last key" }, limit }),
  };
  const paths: Record<string, Json> = { [`/fn/${name}`]: { get: keys } };
  const names = Object.keys(definition.index ?? {});
  if (names.length === 0) return paths;
  const each = (schema: Json): Json => Object.fromEntries(names.map((one) => [one, schema]));
  const indexed = { ...text, enum: names };
  const add = (id: string, summary: string, options: Record<string, Json>, result: Json): void => {
    const where = objectOf({}, each({ anyOf: [scalar, range] }));
    const schema = objectOf({}, { where, ...options });
    const whereText = { ...text, description: "The conditions as JSON text" };
    paths[`/fn/${name}:${id}`] = {
      get: {
        ...operation(`${id}.get`, summary, result),
        parameters: parametersOf({ where: whereText, ...options }),
      },
      post: {
        ...operation(id, summary, result),
        parameters: [timeout],
        requestBody: { content: { "application/json": { schema } } },
      },
    };
  };
  const match = objectOf(
    { key: text, values: objectOf({}, each(scalar)) },
    { unindexed: listOf(text) },
  );
  add(
    "find",
    "A page of the keys that meet all conditions",
    { order: indexed, descending: flag, prefix, after, limit },
    objectOf({ matches: listOf(match) }, { next: text, leftOut }),
  );
  const sums = { count: integer, sum: number };
  add(
    "total",
    "Their number and a sum, also by groups",
    { by: indexed, sum: indexed, prefix, partial: flag },
    objectOf(
      {
        ...sums,
        groups: listOf(objectOf({ value: scalar, ...sums })),
        at: integer,
        missing: listOf(integer),
        versions: listOf(integer),
      },
      { leftOut },
    ),
  );
  return paths;
}

export function eventPaths(registered: RegisteredFunction, problem: Json): Json {
  const { name } = registered;
  const types = eventNamesOf(registered);
  if (types.length === 0) return {};
  const type = { ...text, enum: [...new Set([...types, "gap"])] };
  const event = objectOf({ type, data: {}, at: number, cursor: text });
  const content = {
    "application/json": {
      schema: objectOf({ events: listOf(event), next: text, hasMore: flag }, { hasEnded: flag }),
    },
    "text/event-stream": { schema: text },
  };
  const get = {
    operationId: `${name}:events`,
    tags: [name],
    summary: "A page of events; as an event stream, all that come",
    parameters: [
      { $ref: "#/components/parameters/key" },
      { name: "Last-Event-ID", in: "header", schema: text, description: "Instead of `after`" },
      ...parametersOf({
        after: { ...text, description: "A cursor, or `now`" },
        task: { ...text, description: "Only the output of the task with this id" },
      }),
    ],
    responses: { 200: { description: "The events", content }, default: problem },
  };
  return { [`/fn/${name}/{key}/events`]: { get } };
}

export function rowPaths(registered: RegisteredFunction, problem: Json): Json {
  const { name } = registered;
  const rowKey = { ...text, description: "A row key as JSON text" };
  const bounds = { gt: rowKey, gte: rowKey, lt: rowKey, lte: rowKey, prefix: rowKey };
  const last = { ...text, description: "The last row key of the previous page, as JSON text" };
  const row = { ...listOf({}), minItems: 2, maxItems: 2, description: "A row's key and value" };
  const schema = objectOf(
    { rows: listOf(row), hasMore: flag, offset: integer, size: integer },
    { warning: text },
  );
  const paths: Record<string, Json> = {};
  for (const table of tableNamesOf(registered)) {
    const get = {
      operationId: `${name}.${table}:rows`,
      tags: [name],
      summary: "A page of the table's rows",
      parameters: [
        { $ref: "#/components/parameters/key" },
        ...parametersOf({ ...bounds, descending: flag, after: last, limit }),
      ],
      responses: {
        200: { description: "The rows", content: { "application/json": { schema } } },
        default: problem,
      },
    };
    paths[`/fn/${name}/{key}/${encodeURIComponent(table)}:rows`] = { get };
  }
  return paths;
}

function parametersOf(schemas: Readonly<Record<string, Json>>): readonly Json[] {
  const all = Object.entries(schemas).map(([name, { description, ...schema }]) => ({
    name,
    in: "query",
    schema,
    description,
  }));
  return [...all, timeout];
}

function objectOf(required: Json, optional: Json = {}): Json {
  return {
    type: "object",
    properties: { ...required, ...optional },
    required: Object.keys(required),
  };
}

function listOf(items: Json): Json {
  return { type: "array", items };
}
