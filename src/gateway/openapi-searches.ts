/** The paths of a function's keys, searches, events and rows in the OpenAPI document. */
import type { AnyIndex } from "../definition/search.ts";
import { holdsWords } from "../definition/words.ts";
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
const range = objectOf(
  {},
  {
    gt: end,
    gte: end,
    lt: end,
    lte: end,
    prefix: text,
    in: listOf(scalar),
    ne: scalar,
    notIn: listOf(scalar),
    contains: { ...text, description: "A part of the string, in any case" },
    all: listOf(scalar),
  },
);
const byWords = objectOf({ words: { ...text, description: "What a person has typed" } });
const prefix = { ...text, description: "Only keys that begin so" };
const limit = { ...integer, minimum: 1, description: "At most so many; 100 by default" };
const after = { ...text, description: "The `next` of the page before" };
const offset = { ...integer, minimum: 0, description: "Matches to skip before the first page" };
const cursor = { ...text, description: "The `cursor` of the page before" };
const leftOut = {
  ...objectOf({
    count: integer,
    examples: listOf(objectOf({ key: text, reason: text }, { name: text })),
  }),
  description: "The keys that may belong in the result, but are left out of it",
};
const missing = { ...listOf(integer), description: "The partitions that did not answer" };
const partial = { ...flag, description: "Leave out what cannot be searched, instead of failing" };
const timeout = { $ref: "#/components/parameters/timeout" };

/** The parameters that a `GET` request gives as JSON text. */
const jsonTexts: Readonly<Record<string, Json>> = {
  where: { ...text, description: "The conditions as JSON text" },
  keys: { ...text, description: "The array of keys as JSON text" },
  input: { ...text, description: "The query's input as JSON text" },
  value: { ...text, description: "The unique value as JSON text" },
};

/** A search at `/fn/{function}:{id}`. */
interface Search {
  readonly id: string;
  readonly summary: string;
  readonly options: Readonly<Record<string, Json>>;
  /** The names of the options that must be given. */
  readonly required?: readonly string[];
  readonly result: Json;
}

const holderOf: Search = {
  id: "holderOf",
  summary: "The key that holds a unique value, or null",
  options: { name: text, value: { type: ["string", "number"] }, prefix },
  required: ["name", "value"],
  result: objectOf({ key: { type: ["string", "null"] } }),
};

export function searchPaths(registered: RegisteredFunction, problem: Json): Json {
  const {
    name,
    definition,
    forClients: { queries },
  } = registered;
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
    ...operation(
      "keys",
      "A page of keys",
      objectOf({ keys: listOf(text), hasMore: flag }, { missing }),
    ),
    parameters: parametersOf({
      prefix,
      after: { ...text, description: "The last key" },
      limit,
      partial,
    }),
  };
  const paths: Record<string, Json> = { [`/fn/${name}`]: { get: keys } };
  const read = queries.length > 0 ? { query: { ...text, enum: queries }, input: {} } : undefined;
  const searches = indexSearches(definition.index ?? {}, read);
  if (read) searches.push(queryMany(read));
  searches.push(holderOf);
  for (const { id, summary, options, required = [], result } of searches) {
    const schema = { ...objectOf({}, options), required };
    const texts = Object.entries(options).map(
      ([one, typed]) => [one, jsonTexts[one] ?? typed] as const,
    );
    paths[`/fn/${name}:${id}`] = {
      get: {
        ...operation(`${id}.get`, summary, result),
        parameters: parametersOf(Object.fromEntries(texts), required),
      },
      post: {
        ...operation(id, summary, result),
        parameters: [timeout],
        requestBody: { content: { "application/json": { schema } } },
      },
    };
  }
  return paths;
}

/** @param read the options that choose a query, if the function has any */
function indexSearches(index: AnyIndex, read: Search["options"] = {}): Search[] {
  const names = Object.keys(index);
  if (names.length === 0) return [];
  const plain = names.filter((one) => !holdsWords(index[one]));
  const each = (some: readonly string[], schemaOf: (name: string) => Json): Json =>
    objectOf({}, Object.fromEntries(some.map((one) => [one, schemaOf(one)])));
  const indexed = plain.length === 0 ? text : { ...text, enum: plain };
  const where = each(names, (one) => (plain.includes(one) ? { anyOf: [scalar, range] } : byWords));
  const values = each(plain, () => ({ anyOf: [scalar, listOf(scalar)] }));
  const unindexed = listOf(text);
  const ordered = { where, order: indexed, descending: flag, prefix, partial };
  const match = objectOf({ key: text, values }, { unindexed });
  const item = objectOf({ key: text }, { values, unindexed, result: {} });
  const sums = { count: integer, sum: number };
  const groups = listOf(objectOf({ value: scalar, ...sums }));
  return [
    {
      id: "find",
      summary: "A page of the keys that meet all conditions",
      options: { ...ordered, after, limit, offset },
      result: objectOf({ matches: listOf(match) }, { next: text, leftOut, missing }),
    },
    {
      id: "total",
      summary: "Their number and a sum, also by groups",
      options: { where, by: indexed, sum: indexed, prefix, partial },
      result: objectOf(
        { ...sums, groups, at: integer, missing, versions: listOf(integer) },
        { leftOut },
      ),
    },
    {
      id: "page",
      summary: "A page of matches with their count, or with a query's result for each",
      options: { ...ordered, limit, offset, cursor, count: flag, ...read },
      result: objectOf({ items: listOf(item) }, { cursor: text, count: integer, leftOut, missing }),
    },
  ];
}

function queryMany(read: Search["options"]): Search {
  const remaining = {
    ...listOf(text),
    description: "The keys that did not fit; ask again for them",
  };
  return {
    id: "queryMany",
    summary: "A query's result for each of the keys",
    options: { keys: listOf(text), ...read },
    required: ["keys", "query"],
    result: objectOf({ items: listOf(objectOf({ key: text }, { result: {} })) }, { remaining }),
  };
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
  const schema = objectOf({ rows: listOf(row), hasMore: flag, offset: integer, size: integer });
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

function parametersOf(
  schemas: Readonly<Record<string, Json>>,
  required: readonly string[] = [],
): readonly Json[] {
  const all = Object.entries(schemas).map(([name, { description, ...schema }]) => ({
    name,
    in: "query",
    ...(required.includes(name) && { required: true }),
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
