/**
 * Finds the mistakes in a definition at compile time: names that a handle cannot have, and
 * whatever is not a `Value`. A member with a mistake is required to be a `Mistake`,
 * which nothing is, so the compiler reports that member and prints the text.
 */
import type { Arguments, Result } from "./calling/operation-types.ts";
import type { reservedNames } from "./checks/names.ts";
import type { StandardSchema } from "./checks/standard-schema.ts";
import type { Kind, Shape } from "./kinds.ts";
import type { NonValues } from "./non-values.ts";
import type { Indexable } from "./search.ts";
import type { Untyped } from "./untyped.ts";

/** A type that nothing has. Where the compiler asks for it, `Text` says what is wrong. */
export interface Mistake<Text> {
  readonly "~mistake": Text;
}

/**
 * `Then` if there are any `Texts`, and otherwise `Else`. In generic code the texts may be unknown,
 * and what fits `Else` is accepted: the compiler then tries the condition with `any[]`, which is no
 * tuple of one, and so rules out `Then`.
 */
type IfSome<Texts, Then, Else> = [...Listed<Texts>] extends [unknown] ? Then : Else;

/** An expression that has an error of its own has the type `any`, which is no further mistake. */
type Listed<Texts> = [Texts] extends [never] ? [] : [unknown] extends [Texts] ? [] : [Texts];

type Refuse<Texts> = IfSome<Texts, Mistake<Texts>, unknown>;
type First<Texts, Others> = [Texts] extends [never] ? Others : Texts;

/**
 * Refuses the reserved names among the operations `O`, and those that the handlers `H` have too.
 * While the compiler infers a `ctx`, it takes `O` for `never`, and a refusal would disturb it.
 */
export type NameChecks<O, H = unknown> = {
  readonly [N in keyof O]: Refuse<[O[N]] extends [never] ? never : InName<N, keyof H>>;
};

type InName<N, Taken> = N extends (typeof reservedNames)[number]
  ? `every handle has a member named ${N}: choose another name`
  : string extends N | Taken
    ? never
    : N extends Taken & string
      ? `${N} is both a handler and a query: give one of them another name`
      : never;

/** Refuses those of the operations or tasks `O` that need more than one input. */
export type InputChecks<O> = {
  readonly [N in keyof O]: Refuse<
    O[N] extends (ctx: never, ...inputs: infer Inputs) => void
      ? Inputs extends [unknown, unknown, ...unknown[]]
        ? `${N & string} can take only one input: put the values in an object`
        : never
      : never
  >;
};

/**
 * The constraint of a state. If `S` does not meet it, the compiler goes on with the constraint, in
 * which only the wrong fields have lost their types.
 */
export type Fields<S> = {
  readonly [N in keyof S]: IfSome<
    Exclude<S[N], Shape[string]>,
    Kind<Untyped, Untyped, Untyped>,
    S[N]
  >;
};

/** What a field of the kind `K` stores. A table's plain value is only its size. */
type Stored<K> = K extends { readonly kind: "table" } & Kind<unknown, infer View, unknown>
  ? View extends { get(key: never): infer Row }
    ? Readonly<Record<string, Row>>
    : never
  : K extends Kind<unknown, unknown, infer Plain>
    ? Plain
    : never;

type InField<S, N extends keyof S> = NonValues<Stored<S[N]>, `state.${N & string}`>;
type InState<S> = { [N in keyof S]: InField<S, N> }[keyof S];

/** What an index may return. A mistake in the state `S` is not reported again in the index. */
export type IndexResult<S> = Indexable | IfSome<InState<S>, unknown, never>;

type InOperation<F> = F extends unknown
  ? First<NonValues<Arguments<F>[number], "input">, NonValues<Result<F>, "result">>
  : never;

/**
 * The results are examined before the mapped type is. Otherwise a missing return type in functions
 * that call each other would also be reported as a fault of the mapped type.
 */
type OperationValues<O, S> = IfSome<
  [InState<S>] extends [never] ? InOperation<O[keyof O]> : never,
  { readonly [N in keyof O]: Refuse<InOperation<O[N]>> },
  unknown
>;

/**
 * Refuses what is not a `Value` in the state `S`, events `E`, handlers `H`, queries `Q` and tasks
 * `T`. What is wrong in the state usually passes through the operations too, so those are checked
 * only once the state is right.
 */
export type ValueChecks<S, E, H, Q, T> = {
  readonly state: { readonly [N in keyof S]: Refuse<InField<S, N>> };
  readonly events: {
    readonly [N in keyof E]: Refuse<
      E[N] extends StandardSchema<unknown, infer Data>
        ? NonValues<Data, `events.${N & string}`>
        : never
    >;
  };
  readonly handlers: OperationValues<H, S>;
  readonly queries: OperationValues<Q, S>;
  readonly tasks: OperationValues<T, S>;
};
