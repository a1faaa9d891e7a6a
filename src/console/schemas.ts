/** The parts of the input schemas in `/openapi.json` that a form can use. */

export interface Schema {
  readonly type?: string | readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly enum?: readonly unknown[];
  readonly default?: unknown;
  readonly minimum?: number;
}

export interface OpenApi {
  readonly paths: Readonly<Record<string, { readonly post: { readonly requestBody: Body } }>>;
}

interface Body {
  readonly content: { readonly "application/json": { readonly schema: Schema } };
}

/** The schema of an operation's input, or an empty schema if none is known. */
export function schemaOf(
  api: OpenApi | undefined,
  functionName: string,
  operation: string,
): Schema {
  const path = api?.paths[`/fn/${functionName}/{key}/${operation}`];
  return path?.post.requestBody.content["application/json"].schema ?? {};
}

/** An example input as JSON, or "" if the schema suggests none. */
export function exampleText(schema: Schema): string {
  const example = exampleOf(schema);
  return example === undefined ? "" : JSON.stringify(example);
}

function exampleOf(schema: Schema): unknown {
  const { type, properties = {}, required = [], minimum = 1 } = schema;
  const number = Math.max(1, minimum);
  const object = Object.fromEntries(
    required.map((name) => [name, exampleOf(properties[name] ?? {})]),
  );
  const byType = { string: "", number, integer: number, boolean: false, array: [], object };
  return schema.default ?? schema.enum?.[0] ?? byType[type as keyof typeof byType];
}
