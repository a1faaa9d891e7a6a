/** Derives the arguments and the result of a call from the type of a handler or query. */
import type { IfUntyped } from "../untyped.ts";

/**
 * The arguments that callers pass to the handler or query `F`. If `F` was given an input schema
 * with `handler(…)`, the arguments have that schema's input type.
 */
export type Arguments<F> = F extends { readonly "~input"?: infer In }
  ? "~input" extends keyof F
    ? // `internal` leaves it without a type where there is no schema.
      [Exclude<In, undefined>] extends [never]
      ? Declared<F>
      : CheckedArguments<Exclude<In, undefined>>
    : Declared<F>
  : Declared<F>;

type CheckedArguments<In> = In extends { readonly type: infer Type }
  ? undefined extends Type
    ? [input?: Type]
    : [input: Type]
  : never;

type Declared<F> = F extends (ctx: never, ...rest: infer A) => unknown ? A : never;

/** The awaited return type of the handler or query `F`. */
export type Result<F> = F extends (...a: never) => infer R ? Awaited<R> : IfUntyped<F>;
