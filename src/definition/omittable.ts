/** Lets a context gain methods without breaking the tests that build one by hand. */

/**
 * The methods `T`, which every real context has. Code may call them without a check, yet a context
 * that is built by hand may leave them out.
 *
 * The members are optional because `Partial` lends them its modifier. TypeScript adds no
 * `undefined` to an optional member whose type mentions `void`, and `T[K] & void` admits no value
 * that `T[K]` does not.
 */
export type Omittable<T> = { [K in keyof Partial<T>]: T[K] | (T[K] & void) };
