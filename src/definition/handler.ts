/**
 * `handler(schema, run)`: a handler or query whose input is checked before it runs, by any Standard
 * Schema library. A wrapper rather than a separate map of schemas, because such a map would break
 * type inference for definitions without one.
 */
import { LatticeError } from "../model/error.ts";
import { isMarkedInternal } from "./internal.ts";
import { schemaRefusal } from "./checks/schema-refusal.ts";
import type { SchemaResult, StandardSchema } from "./checks/standard-schema.ts";

/**
 * A handler whose input is validated by a schema. Callers pass `In`, and the handler receives the
 * schema's output `Out`.
 */
export interface CheckedHandler<C, In, Out, R> {
  (ctx: C, input: Out): R;
  /**
   * Carries the input type for the compiler. Wrapped in an object, because otherwise an optional
   * input would look like an unknown one.
   */
  readonly "~input"?: { readonly type: In };
  readonly "~schema": StandardSchema<In, Out>;
}

/**
 * Wraps `run` so that calls are refused with `invalid_argument` unless `schema` accepts their
 * input. The error's `issues` say what is wrong with each field.
 * @throws LatticeError `invalid_argument` if `schema` is not a Standard Schema or `run` is not a
 *   function.
 * @example
 * ```ts
 * import { crdt, defineFunction, handler } from "latticework";
 * import { z } from "zod";
 *
 * const counter = defineFunction({
 *   state: { count: crdt.counter() },
 *   handlers: { add: handler(z.number().positive(), (ctx, by) => ctx.state.count.add(by)) },
 * });
 * ```
 */
export function handler<In, Out, C, R>(
  schema: StandardSchema<In, Out>,
  run: (ctx: C, input: Out) => R,
): CheckedHandler<C, In, Out, R> {
  if (!isStandardSchema(schema)) {
    throw new LatticeError(
      "invalid_argument",
      "handler: the first argument must be a Standard Schema (https://standardschema.dev), such " +
        "as z.object({ … }) of Zod",
    );
  }
  if (typeof run !== "function") {
    throw new LatticeError("invalid_argument", "handler: the second argument must be a function");
  }
  if (isMarkedInternal(run)) {
    const message = "handler: write internal(handler(schema, run)), or clients could call it";
    throw new LatticeError("invalid_argument", message);
  }
  const checked = (ctx: C, input: Out): R => run(ctx, input);
  return Object.assign(checked, { "~schema": schema, "~wrapped": run });
}

/** The function that the user wrote, without `handler` and `internal` around it. */
export function unwrapped(operation: object): object {
  const { "~wrapped": wrapped } = operation as { readonly "~wrapped"?: object };
  return wrapped === undefined ? operation : unwrapped(wrapped);
}

/** The schema of an operation made by `handler`. */
export function schemaOf(operation: unknown): StandardSchema | undefined {
  const schema = (operation as { readonly "~schema"?: unknown })["~schema"];
  return isStandardSchema(schema) ? schema : undefined;
}

/**
 * Validates `value` and returns the schema's output, as a promise if the schema is asynchronous.
 * @param name of the value in messages
 * @throws LatticeError `invalid_argument` with the schema's `issues`
 */
export function applySchema(schema: StandardSchema, value: unknown, name = "input"): unknown {
  const result = schema["~standard"].validate(value);
  // Checked by shape, because a library may have its own promises.
  return "then" in result ? result.then((late) => accepted(late, name)) : accepted(result, name);
}

function accepted(result: SchemaResult<unknown>, name: string): unknown {
  if (result.issues === undefined) return result.value;
  throw schemaRefusal(result.issues, name);
}

/** Whether a value has the shape of a Standard Schema. */
export function isStandardSchema(value: unknown): value is StandardSchema {
  // Some libraries' schemas are functions (ArkType).
  if (value === null || (typeof value !== "object" && typeof value !== "function")) return false;
  const standard = (value as { readonly "~standard"?: unknown })["~standard"];
  if (typeof standard !== "object" || standard === null) return false;
  return typeof (standard as { readonly validate?: unknown }).validate === "function";
}
