/** Lets the compiler refuse a step whose result cannot be recorded. */

/**
 * Accepts any function, unless its result `R`, or each item of that list, is sure not to be plain
 * data. This is a lookup because a bare conditional type would also refuse every generic `R`.
 */
export type Recordable<R> =
  | { yes: unknown }[[MayBeData<ItemOf<Awaited<R>>>] extends [false] ? never : "yes"]
  | { readonly "a step must return plain data, without a Date, Map, BigInt or method": never };

type ItemOf<T> = T extends readonly (infer Item)[] ? Item : T;

/**
 * Whether some value of the type `T` is plain data, judged by four levels of required fields.
 * Without `strictNullChecks` every type includes `null`, and so passes.
 */
type MayBeData<T, Path extends unknown[] = []> = [T] extends [never]
  ? true
  : null extends T
    ? true
    : Path["length"] extends 5
      ? true
      : Uint8Array extends T
        ? true
        : T extends string | number | boolean | Uint8Array | readonly unknown[]
          ? true
          : T extends bigint | symbol | ((...input: never) => unknown)
            ? false
            : [WrongFields<T, Path>] extends [never]
              ? true
              : false;

type WrongFields<T, Path extends unknown[]> = {
  [K in keyof T & string]: string extends K
    ? never
    : true extends MayBeData<T[K], [...Path, K]>
      ? never
      : K;
}[keyof T & string];
