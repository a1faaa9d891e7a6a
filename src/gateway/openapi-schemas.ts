/**
 * Embeds the JSON Schemas of inputs in one OpenAPI document. Schema libraries produce a standalone
 * schema for each input, with references relative to its own root. Code generators resolve
 * references from the OpenAPI document's root, ignoring `$id`, so every referenced schema is moved
 * to `components/schemas`.
 */
import { isRecord } from "../definition/checks/options.ts";

export type Json = Readonly<Record<string, unknown>>;

/** JSON Schema keywords whose values are data, and must not be searched for references. */
const dataKeywords = new Set(["const", "default", "enum", "example", "examples"]);
const namingKeywords = new Set(["properties", "patternProperties", "dependentSchemas"]);
/** Keywords that describe a schema's own document, and are dropped when the schema is embedded. */
const documentKeywords = new Set(["$schema", "$id", "$defs", "definitions"]);
/** Matches the names that Zod, Valibot and ArkType generate for anonymous schemas. */
const madeUpName = /^(__schema\d+|\d+|type|(intersection|union|alias)\d+)$/;

export class SharedSchemas {
  readonly #schemas = new Map<string, unknown>();
  /**
   * The schema names in use, in lower case. Names must differ by more than case, because code
   * generators derive type and file names from them.
   */
  readonly #taken: Set<string>;
  /**
   * The name of each schema by its content, so that a schema used by several inputs is written
   * once.
   */
  readonly #nameByContent = new Map<string, string>();

  /** @param taken the schema names already in use in the OpenAPI document */
  constructor(taken: readonly string[]) {
    this.#taken = new Set(taken);
  }

  /** All collected schemas, for the document's `components/schemas`. */
  get all(): Json {
    return Object.fromEntries(this.#schemas);
  }

  /**
   * Collects the schemas that `root` refers to, and returns a copy whose references work anywhere
   * in the OpenAPI document.
   * @param fallbackName the name for parts that have none of their own
   */
  add(root: Json, fallbackName: string): unknown {
    const fresh: (readonly [name: string, schema: unknown])[] = [];
    const move = (reference: string): string => {
      const schema = targetOf(root, reference);
      if (schema === undefined) return reference;
      const wanted = ownNameOf(reference) ?? fallbackName;
      const content = contentOf(root, reference);
      let name = this.#nameByContent.get(content);
      if (name === undefined) {
        name = this.#freeName(wanted);
        this.#nameByContent.set(content, name);
        fresh.push([name, schema]);
      }
      return `#/components/schemas/${name}`;
    };
    const moved = withReferences(root, move);
    // The list grows during this loop.
    for (const [name, schema] of fresh) this.#schemas.set(name, withReferences(schema, move));
    return moved;
  }

  #freeName(wanted: string): string {
    const first = wanted.replaceAll(/[^\w.-]+/g, "_");
    let name = first;
    for (let count = 2; this.#taken.has(name.toLowerCase()); count++) {
      name = `${first}${count}`;
    }
    this.#taken.add(name.toLowerCase());
    return name;
  }
}

/** Copies a schema with each `$ref` replaced, and without document keywords such as `$defs`. */
function withReferences(schema: unknown, replace: (reference: string) => string): unknown {
  if (Array.isArray(schema)) return schema.map((each) => withReferences(each, replace));
  if (!isRecord(schema)) return schema;
  const copyOf = (keyword: string, value: unknown): unknown => {
    if (keyword === "$ref" && typeof value === "string") return replace(value);
    if (dataKeywords.has(keyword)) return value;
    if (!namingKeywords.has(keyword) || !isRecord(value)) return withReferences(value, replace);
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => [name, withReferences(each, replace)]),
    );
  };
  return Object.fromEntries(
    Object.entries(schema)
      .filter(([keyword]) => !documentKeywords.has(keyword))
      .map(([keyword, value]) => [keyword, copyOf(keyword, value)]),
  );
}

/**
 * Returns a canonical text for a schema and everything that it refers to, names included, so that
 * duplicates can be found.
 */
function contentOf(root: Json, reference: string): string {
  const places = new Map([[reference, "0"]]);
  const placeOf = (next: string): string => {
    if (!places.has(next)) places.set(next, String(places.size));
    return places.get(next)!;
  };
  const parts: unknown[] = [];
  for (const next of places.keys()) {
    parts.push(ownNameOf(next), withReferences(targetOf(root, next) ?? next, placeOf));
  }
  return JSON.stringify(parts);
}

function ownNameOf(reference: string): string | undefined {
  const [keyword = "", name = "", ...rest] = stepsOf(reference);
  const isNamed = documentKeywords.has(keyword) && name !== "" && rest.length === 0;
  return isNamed && !madeUpName.test(name) ? name : undefined;
}

/** Resolves a `$ref` within `root`. Returns `undefined` if its target is not there. */
function targetOf(root: Json, reference: string): unknown {
  if (reference !== "#" && !reference.startsWith("#/")) return undefined;
  let part: unknown = root;
  for (const step of stepsOf(reference)) {
    if (typeof part !== "object" || part === null || !Object.hasOwn(part, step)) return undefined;
    part = (part as Json)[step];
  }
  return part;
}

/** Splits a JSON Pointer (RFC 6901) into its unescaped segments. */
function stepsOf(reference: string): readonly string[] {
  const steps = reference.split("/").slice(1);
  return steps.map((step) => unescaped(step).replaceAll("~1", "/").replaceAll("~0", "~"));
}

/**
 * Percent-decodes a segment if possible. Some libraries leave a percent sign in a name unescaped.
 */
function unescaped(step: string): string {
  try {
    return decodeURIComponent(step);
  } catch {
    return step;
  }
}
