/**
 * Behaviour shared by all field handles in `ctx.state`: they reject assignments, and show their
 * value when printed. Otherwise `ctx.state.items[sku] = 1` would be silently lost, as would
 * `ctx.state.count.value = 1` in sloppy mode.
 */
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import { liveState } from "../../model/value-check.ts";

/** A state handle whose `toJSON` returns its plain value. */
interface Printable {
  toJSON(): unknown;
}

/**
 * Makes a class of state handles printable, and makes assignments to them throw. A proxy at the end
 * of the prototype chain catches unknown names, so method calls are not slowed down.
 * @param advice the part of the error message that says how to change this kind of state
 */
export function guardHandles(
  { prototype }: { readonly prototype: Printable },
  advice: string,
): void {
  const refuse = (name: string | symbol): never => {
    const problem = `state cannot be changed by assignment; ${advice}`;
    throw new DataError("invalid_argument", `the assignment to ${String(name)}`, problem);
  };
  for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    if (member.get !== undefined)
      // eslint-disable-next-line no-setter-return -- `refuse` throws
      Object.defineProperty(prototype, name, { set: () => refuse(name) });
  }
  Object.setPrototypeOf(prototype, new Proxy(printing, { set: (_, name) => refuse(name) }));
}

/**
 * Prepares a handle for user code. It has no properties of its own, so `{ ...handle }` would
 * silently be empty. So it gets one, which refuses to be read.
 */
export function handedOut<T>(handle: T): T {
  return Object.defineProperty(handle, "(a field of the state)", tripwire);
}

const tripwire: PropertyDescriptor = {
  enumerable: true,
  get() {
    const advice =
      "read it first, as in { ...ctx.state.profile.value } or ctx.state.items.entries()";
    throw new DataError("invalid_argument", "a field of the state", `it is not a value; ${advice}`);
  },
};

/**
 * The prototype that makes `ctx.state` and its fields printable. It also tags them, so that
 * `checkValue` can tell them from plain values.
 */
export const printing = {
  [liveState]: true,
  /**
   * Coerces a handle to its value. Otherwise `${count}` would be "[object Object]", and `balance <
   * amount` always false.
   */
  [Symbol.toPrimitive](this: Printable): unknown {
    const plain = this.toJSON();
    return typeof plain === "object" && plain !== null ? JSON.stringify(plain) : plain;
  },
  [Symbol.for("nodejs.util.inspect.custom")](
    this: Printable,
    _depth: number,
    options: unknown,
    inspect: (value: unknown, options: unknown) => string,
  ): unknown {
    try {
      const plain = this.toJSON();
      // Node.js would print a string without its quotes.
      return typeof plain === "string" ? inspect(plain, options) : plain;
    } catch (error) {
      if (error instanceof LatticeError) return `[${error.message}]`;
      throw error;
    }
  },
};
