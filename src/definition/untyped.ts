/**
 * A definition with a mistake has the type `any`. The types that are derived from a definition pass
 * that on, so that its uses cause no further errors.
 */

/**
 * `any` if `T` is, and otherwise `never`. It is the last branch of such a derived type. In generic
 * code it counts as `never`, because the compiler ignores a branch that is `any`.
 */
export type IfUntyped<T> = 0 extends 1 & T ? Untyped : never;

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- no use of `any` causes a further error
export type Untyped = any;
