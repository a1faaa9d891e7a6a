/**
 * `/openapi.json` describes the functions in OpenAPI 3.1, so that clients can be generated for
 * other languages. An input has a schema if its library provides one
 * (https://standardschema.dev/json-schema); other values are unconstrained.
 */
import type { RegisteredFunction, RegisteredOperation } from "../runtime/registry/registry.ts";
import { routesOf } from "../definition/routes.ts";
import { webhookOf } from "../definition/webhook.ts";
import { isThenable } from "../model/any-realm.ts";
import { errorCodes } from "../model/error.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { HttpAnswer } from "../transport/http.ts";
import { SharedSchemas, type Json } from "./openapi-schemas.ts";
import { eventPaths, rowPaths, searchPaths } from "./openapi-searches.ts";
import { webhookPaths } from "./webhooks/webhook-paths.ts";

/** The JSON Schema version that OpenAPI 3.1 uses. */
const dialect = "draft-2020-12";
/**
 * The options that make each schema library accept what JSON Schema cannot express, such as a date
 * or a custom check.
 */
const lenientOptions: Readonly<Record<string, Json>> = {
  zod: { unrepresentable: "any" },
  valibot: { errorMode: "ignore" },
  arktype: { fallback: ({ base }: { readonly base: unknown }) => base },
};

export function answerOpenApi(node: LatticeNode): HttpAnswer {
  const { registry } = node;
  const functions = registry.names
    .map((name) => registry.find(name))
    .filter(({ definition }) => routesOf(definition) === undefined);
  const shared = new SharedSchemas(Object.keys(components.schemas));
  const paths = functions.map((one) =>
    webhookOf(one.definition) === undefined
      ? pathsOf(one, !one.isStateless && registry.showsState(one.name), shared)
      : webhookPaths(one.name, problem),
  );
  const { isOpen } = node.access;
  const document = {
    openapi: "3.1.0",
    info: { title: `Functions of the cluster ${node.figures().cluster}`, version: "1" },
    // Relative to this document: the node may be attached to the server of an application.
    servers: [{ url: "." }],
    tags: functions.map(({ name, settings: { description } }) => ({ name, description })),
    security: isOpen ? [] : [{ token: [] }],
    paths: Object.assign({}, ...paths) as Json,
    components: {
      ...components,
      schemas: { ...components.schemas, ...shared.all },
      securitySchemes: isOpen ? undefined : { token: { type: "http", scheme: "bearer" } },
    },
  };
  return {
    status: 200,
    headers: { "content-type": "application/json" },
    body: JSON.stringify(document),
  };
}

function pathsOf(of: RegisteredFunction, showsState: boolean, shared: SharedSchemas): Json {
  const { name, operations, forClients, isStateless } = of;
  const paths: Record<string, Json> = {};
  const path = `/fn/${name}/{key}`;
  const common = { parameters: [{ $ref: "#/components/parameters/key" }] };
  if (showsState) paths[path] = { ...common, get: watching(name) };
  for (const operation of [...forClients.handlers, ...forClients.queries]) {
    const registered = operations.get(operation)!;
    const input = shared.add(inputSchemaOf(registered), `${name}.${operation}.input`);
    const methods = registered.isQuery
      ? { get: getting(registered), post: posting(registered, input) }
      : { post: posting(registered, input) };
    paths[`${path}/${operation}`] = { ...common, ...methods };
  }
  return {
    ...paths,
    ...(showsState && eventPaths(of, problem)),
    ...(showsState && rowPaths(of, problem)),
    ...(!isStateless && searchPaths(of, problem)),
  };
}

function watching(name: string): Json {
  const state = { schema: {} };
  return {
    operationId: `${name}.watch`,
    tags: [name],
    summary: "The state; as an event stream, each new one too",
    responses: {
      200: {
        description: "The state",
        content: { "application/json": state, "text/event-stream": { schema: { type: "string" } } },
      },
      default: problem,
    },
  };
}

/**
 * Describes the `GET` form of a query, with its input declared as a string. OpenAPI can declare a
 * JSON parameter (`content`), but most generators ignore that and send `input[sku]=tea`, which
 * loses the types.
 */
function getting(operation: RegisteredOperation): Json {
  const input = {
    name: "input",
    in: "query",
    required: needsInput(operation),
    schema: { type: "string" },
    description: "The input as JSON text. The same path takes it as a typed body by POST.",
  };
  return {
    ...called(operation.function.name, operation.name, "get"),
    parameters: [input, { $ref: "#/components/parameters/timeout" }],
  };
}

function posting(operation: RegisteredOperation, schema: unknown): Json {
  const options = ["timeout", ...(operation.isQuery ? [] : ["idempotencyKey"])];
  return {
    ...called(operation.function.name, operation.name, "post"),
    parameters: options.map((name) => ({ $ref: `#/components/parameters/${name}` })),
    requestBody: { required: needsInput(operation), content: { "application/json": { schema } } },
  };
}

function called(functionName: string, operation: string, method: string): Json {
  return {
    operationId: `${functionName}.${operation}${method === "get" ? ".get" : ""}`,
    tags: [functionName],
    responses: {
      200: { description: "The result", content: { "application/json": { schema: {} } } },
      204: { description: "There is no result" },
      default: problem,
    },
  };
}

/**
 * Returns the JSON Schema of an operation's input, or an empty schema if the library provides none.
 */
function inputSchemaOf({ schema }: RegisteredOperation): Json {
  const standard = schema?.["~standard"] as Partial<WithJsonSchema> | undefined;
  const libraryOptions = lenientOptions[standard?.vendor ?? ""];
  try {
    return standard?.jsonSchema?.input({ target: dialect, libraryOptions }) ?? {};
  } catch {
    return {};
  }
}

/**
 * Whether an operation requires an input. JSON Schema cannot express that, so this tests whether
 * the operation's schema rejects `undefined`.
 */
function needsInput({ schema }: RegisteredOperation): boolean {
  try {
    const result = schema?.["~standard"].validate(undefined);
    if (!isThenable(result)) return result?.issues !== undefined;
    Promise.resolve(result).catch(() => undefined);
  } catch {
    // A schema that throws is reported when the operation is called.
  }
  return false;
}

/** A Standard Schema that can be converted to JSON Schema. */
interface WithJsonSchema {
  readonly vendor: string;
  readonly jsonSchema: {
    input(options: { readonly target: string; readonly libraryOptions: Json | undefined }): Json;
  };
}

const problem = { $ref: "#/components/responses/problem" };

const components = {
  parameters: {
    key: { name: "key", in: "path", required: true, schema: { type: "string" } },
    timeout: {
      name: "Lattice-Timeout-Ms",
      in: "header",
      schema: { type: "integer", minimum: 1 },
      description: "Longest time of the call in milliseconds",
    },
    idempotencyKey: {
      name: "Idempotency-Key",
      in: "header",
      schema: { type: "string", maxLength: 256 },
      description: "Calls with the same key take effect once",
    },
  },
  responses: {
    problem: {
      description: "Why it failed (RFC 9457)",
      content: { "application/problem+json": { schema: { $ref: "#/components/schemas/problem" } } },
    },
  },
  schemas: {
    problem: {
      type: "object",
      required: ["status", "title", "detail", "code", "indeterminate", "retryable"],
      properties: {
        status: { type: "integer" },
        title: { type: "string" },
        detail: { type: "string" },
        reason: { type: "string", description: "The text of a refusal, as the handler wrote it" },
        code: { type: "string", enum: errorCodes },
        indeterminate: { type: "boolean", description: "The call may have taken effect" },
        retryable: { type: "boolean" },
        retryAfterMs: { type: "number" },
        data: { description: "What the function added, or the issues that its schema found" },
      },
    },
  },
};
