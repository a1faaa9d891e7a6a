/**
 * Remembers for whom the server has rendered each `initial` value. A sign-in library may change the
 * provider's `user` before the server renders the page again, so components may still be given the
 * former user's values.
 */
export class InitialValues {
  readonly #objects = new WeakMap<object, string>();
  readonly #primitives = new Map<unknown, string>();

  /** Returns the value, unless it was first shown to another user who was signed in. */
  for<T>(user: string | null | undefined, value: T): T | undefined {
    const owners = Object(value) === value ? this.#objects : this.#primitives;
    const owner = owners.get(value as object) ?? user;
    if (typeof owner === "string") owners.set(value as object, owner);
    return owner === user ? value : undefined;
  }
}
