/**
 * A definition with a mistake has the type `any`. The types that are derived from a definition pass
 * that on, so that its uses cause no further errors.
 */

/**
 * `any` if `T` is, and otherwise `never`. It is the last branch of such a derived type. Only `any`
 * takes both branches of a condition, and nothing else takes the first one here.
 */
export type IfUntyped<T> = T extends never ? Untyped : never;

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- no use of `any` causes a further error
export type Untyped = any;
