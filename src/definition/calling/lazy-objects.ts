/**
 * Objects with a method for every name: handles and senders. Unknown names are resolved by one
 * proxy at the end of the prototype chain, shared by *all* objects of a kind. A separate proxy or
 * prototype for each object would cost microseconds, and a new hidden class for each handle.
 *
 *     object (its state, the methods asked for) ─▶ members of its kind ─▶ proxy: every other name
 */
import { isLanguageName } from "../checks/names.ts";

export type LazyMethod = (input?: unknown, ...extra: unknown[]) => unknown;

/**
 * Defines a kind of object whose methods are created on demand, such as handles. `S` is each
 * object's own state.
 */
export interface LazyKind<S> {
  /** Returns the text shown when the object is converted to a string or inspected. */
  label(state: S): string;
  /**
   * Factories for the object's built-in members, by name. Each is called when its member is
   * accessed.
   */
  readonly own: Readonly<Record<string, (state: S) => unknown>>;
  /** Creates the method for a name that is not a fixed member. Called once per object and name. */
  method(state: S, name: string): LazyMethod;
}

/**
 * Returns a factory for objects of `kind`, whose methods are created on demand. The objects are
 * read-only, have no enumerable members and are not thenable: `then` and other names that
 * JavaScript reads implicitly never become methods. Methods also work detached from their object.
 */
export function lazyObjects<S>(kind: LazyKind<S>): (state: S) => object {
  class Lazy {
    readonly #state: S;
    /**
     * The name of the first method accessed on this object. That method is cached in a field rather
     * than a map, because most objects use only one method.
     */
    #name = "";
    #method: LazyMethod | undefined = undefined;
    #others: Map<string, LazyMethod> | undefined = undefined;

    constructor(state: S) {
      this.#state = state;
    }

    static stateOf(lazy: Lazy): S {
      return lazy.#state;
    }

    static methodOf(lazy: object, name: string): LazyMethod | undefined {
      // An object that merely inherits from one of these has no state.
      if (!(#state in lazy)) return undefined;
      if (lazy.#name === name && lazy.#method !== undefined) return lazy.#method;
      const known = lazy.#others?.get(name);
      if (known !== undefined) return known;
      const method = kind.method(lazy.#state, name);
      if (lazy.#method === undefined) {
        lazy.#name = name;
        lazy.#method = method;
      } else {
        lazy.#others ??= new Map();
        lazy.#others.set(name, method);
      }
      return method;
    }
  }
  const everyName = new Proxy(Object.create(null) as object, {
    get(_target, name, receiver: object) {
      if (typeof name === "symbol" || name === "then" || isLanguageName(name)) return undefined;
      return Lazy.methodOf(receiver, name);
    },
    set() {
      return false;
    },
  });
  const members = Lazy.prototype as object;
  Reflect.deleteProperty(members, "constructor");
  Object.setPrototypeOf(members, everyName);
  for (const [name, make] of Object.entries(kind.own)) {
    define(members, name, (lazy) => make(Lazy.stateOf(lazy)));
  }
  define(members, "toString", (lazy) => () => kind.label(Lazy.stateOf(lazy)));
  define(members, Symbol.toStringTag, (lazy) => kind.label(Lazy.stateOf(lazy)));
  return (state) => new Lazy(state);

  function define(on: object, name: string | symbol, read: (lazy: Lazy) => unknown): void {
    Object.defineProperty(on, name, {
      get(this: Lazy): unknown {
        return read(this);
      },
    });
  }
}
