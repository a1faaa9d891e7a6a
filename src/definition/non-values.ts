/**
 * Finds the parts of a type that are not values, as `model/value-check.ts` does at run time. A type
 * cannot simply be compared with `Value`, which no interface fits. What a type does not reveal, such
 * as the contents of `unknown` or a class without methods, is left to the run time.
 */
import type { maxValueDepth } from "../model/value.ts";

/**
 * A sentence for each of the outermost parts of `T` that are not values, or `never` if there is
 * none. `At` is the name of `T` in these sentences.
 */
export type NonValues<T, At extends string> =
  HasNonValue<Known<T>> extends true ? Sentences<[At, T]> : never;

type Known<T> = [unknown] extends [T] ? never : T;
type Scalar = string | number | boolean | null | undefined | void | Uint8Array;

/** Says what `T` is and what to use instead, unless it is a scalar, an array or a plain object. */
type Advice<T> = T extends Scalar | readonly unknown[]
  ? never
  : T extends bigint
    ? "a bigint: use a number or a string"
    : T extends symbol
      ? "a symbol: use a string"
      : T extends ((...input: never) => unknown) | (abstract new (...input: never) => unknown)
        ? "a function: use plain data, without functions or methods"
        : Builtin<T>;

type Builtin<T> = T extends Date
  ? "a Date: use a number (getTime) or a string (toISOString)"
  : T extends ReadonlyMap<unknown, unknown>
    ? "a Map: use a plain object, or an array of entries"
    : T extends ReadonlySet<unknown>
      ? "a Set: use an array"
      : T extends RegExp
        ? "a RegExp: use a string (source)"
        : T extends { readonly href: string; toJSON(): string }
          ? "a URL: use a string (href)"
          : T extends ArrayBufferLike | ArrayBufferView
            ? "binary data of another kind: use a Uint8Array"
            : T extends PromiseLike<unknown>
              ? "a Promise: await it first"
              : T extends Iterable<unknown> | AsyncIterable<unknown>
                ? "an iterable: collect its items in an array"
                : IsError<T> extends true
                  ? "an Error: use its message, or ctx.fail"
                  : HasMethods<T> extends true
                    ? "an object with methods: use plain data, such as the values that it holds"
                    : never;

/** Plain data may have a `name` and a `message` too, but hardly the other members of `Error`. */
type IsError<T> = keyof Error | "cause" extends keyof T
  ? Error extends Pick<T, keyof Error & keyof T>
    ? true
    : false
  : false;

type HasMethods<T> = [Extract<Parts<T>, (...input: never) => unknown>] extends [never]
  ? false
  : true;

/** Members that are named by a symbol, such as brands, are not data. */
type Names<T> = Exclude<keyof T, symbol>;

/** The types of the items or members of `T`. */
type Parts<T> = T extends Scalar
  ? never
  : T extends readonly unknown[]
    ? { [N in keyof T]: Known<T[N]> }[number]
    : { [N in keyof T]-?: Known<T[N]> }[Names<T>];

/**
 * Searches level by level, down to the depth that a value may have. Each level is one union, so a
 * type is examined once, however many paths lead to it.
 */
type HasNonValue<Level, Above extends unknown[] = []> = [Level] extends [never]
  ? false
  : [Advice<Level>] extends [never]
    ? Above["length"] extends typeof maxValueDepth
      ? false
      : HasNonValue<Parts<Level>, [...Above, unknown]>
    : true;

/** A part of a type, after the path that leads to it. */
type Place = [at: string, type: unknown];

type Sentences<Level> = [Level] extends [never]
  ? never
  : [Sentence<Level>] extends [never]
    ? Sentences<PlacesIn<Level>>
    : Sentence<Level>;

type Sentence<P> = P extends Place ? `${P[0]} is ${Advice<P[1]>}` : never;

/** The items or members of the place `P` that contain something wrong. */
type PlacesIn<P> = P extends Place ? Members<P[1], P[0]> : never;

type Members<T, At extends string> = T extends Scalar
  ? never
  : T extends readonly unknown[]
    ? IfWrong<`${At}[…]`, Parts<T>>
    : { [N in keyof T]-?: IfWrong<Path<At, N>, Known<T[N]>> }[Names<T>];

type IfWrong<At, T> = HasNonValue<T> extends true ? [At, T] : never;

type Path<At extends string, N> = string extends N
  ? `${At}[…]`
  : number extends N
    ? `${At}[…]`
    : `${At}.${N & (string | number)}`;
