/** Types for unique values, which at most one key of a function holds at a time. */
import type { AnyFunction } from "./function-definition.ts";

/** A value that a key can claim. Values are compared exactly: `"Ann"` is not `"ann"`, nor `"7"` 7. */
export type UniqueValue = string | number;

/** The part of a handler's context that claims unique values. */
export interface Claiming {
  /**
   * Makes `value` this key's unique value under `name`, and frees the one that it had. An array
   * claims several values, and `null` none. The claim is committed with the handler's other
   * changes, so await it. A key can hold 256 values.
   * @throws LatticeError `already_exists`, with `{ name }` as its `data`, if another key of this
   *   function holds the value; `unavailable` without a majority
   */
  claim(
    this: void,
    name: string,
    value: UniqueValue | readonly UniqueValue[] | null,
  ): Promise<void>;
}

/** The part of a context that looks up unique values. */
export interface ContextHolders {
  /**
   * Returns the key that has committed a claim of `value` under `name`, if any.
   * @throws LatticeError `unavailable` without a majority
   */
  holderOf(
    this: void,
    definition: AnyFunction,
    name: string,
    value: UniqueValue,
  ): Promise<string | undefined>;
}

export interface HolderOptions {
  /** Ignores a holder whose key does not begin with this. @default "" */
  readonly prefix?: string;
  /** How long to wait for the answer, in milliseconds. @default 30,000 */
  readonly timeoutMs?: number | undefined;
  /** Cancels the lookup. */
  readonly signal?: AbortSignal | undefined;
}

/** The part of a client or node that looks up unique values. */
export interface Holders<F> {
  /**
   * Returns the key that holds `value` under `name`, if any: `holderOf("user", "email", address)`.
   * @throws LatticeError `unavailable` without a majority; `permission_denied` without the `list`
   *   grant for the prefix
   */
  holderOf(
    this: void,
    functionName: keyof F & string,
    name: string,
    value: UniqueValue,
    options?: HolderOptions,
  ): Promise<string | undefined>;
}
