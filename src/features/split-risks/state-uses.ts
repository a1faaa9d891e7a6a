/** Records what one run of a handler reads from `ctx.state`, and what of that it overwrites. */
import type { MapKind, Shape } from "../../definition/kinds.ts";
import type { AnyKind } from "../../state/any-kind.ts";

/** A field's name, followed by the keys that lead into it. */
type Path = readonly string[];

/** The methods that read what lies under their first argument. */
const keyedReads = new Set<unknown>(["get", "has"]);
/** The members that may read anything in their field or entry. */
const wholeReads = new Set<unknown>([
  ...["value", "size", "length", "keys", "values", "entries", "range", "count", "page"],
  ...["toArray", "toString", "toJSON", Symbol.toPrimitive],
]);

export class StateUses {
  /** The field that the handler has read last. */
  lastRead: string | undefined = undefined;
  /** The first field in which the handler has overwritten something that it had read. */
  overwritten: string | undefined = undefined;
  /** The paths that have been read, as JSON. */
  readonly #read = new Set<string>();

  /** Returns a stand-in for `ctx.state` that behaves the same, and records its use here. */
  observe<S extends object>(state: S, shape: Shape): S {
    return new Proxy(state, {
      get: (_, name): unknown => {
        const member: unknown = Reflect.get(state, name);
        const isField = typeof name === "string" && Object.hasOwn(shape, name);
        return isField ? this.#observeHandle(member as object, shape[name]!, [name]) : member;
      },
    });
  }

  #observeHandle(handle: object, kind: AnyKind, path: Path): object {
    return new Proxy(handle, {
      get: (_, name): unknown => {
        const member: unknown = Reflect.get(handle, name);
        if (wholeReads.has(name)) this.#noteRead(path);
        if (typeof member !== "function" || name === "constructor") return member;
        return (...given: unknown[]): unknown => {
          const result: unknown = Reflect.apply(member, handle, given);
          const [first] = given;
          if (keyedReads.has(name)) this.#noteRead(below(path, first));
          for (const written of overwrittenBy(kind, name, path, first))
            this.#noteWrite(written, kind);
          if (name !== "at") return result;
          const { of } = kind as MapKind<unknown, unknown>;
          return this.#observeHandle(result as object, of, below(path, first));
        };
      },
    });
  }

  #noteRead(path: Path): void {
    this.#read.add(JSON.stringify(path));
    this.lastRead = path[0];
  }

  #noteWrite(path: Path, { kind }: AnyKind): void {
    const wasRead = path.some((_, at) => this.#read.has(JSON.stringify(path.slice(0, at + 1))));
    if (wasRead)
      this.overwritten ??= kind === "record" && path.length === 2 ? path.join(".") : path[0];
  }
}

/** The places that a method overwrites. A merge keeps all other changes, such as additions. */
function overwrittenBy({ kind }: AnyKind, method: unknown, path: Path, first: unknown): Path[] {
  switch (method) {
    case "enable":
    case "disable":
      return [path];
    case "set":
      return [kind === "register" ? path : below(path, first)];
    case "update":
      return Object.entries(first as object)
        .filter(([, value]) => value !== undefined)
        .map(([name]) => [...path, name]);
    default:
      return [];
  }
}

/** Extends a path by a key, or by the parts of a row's key or of a path in a document. */
function below(path: Path, key: unknown): Path {
  const parts = [key].flat().filter((part) => typeof part !== "object");
  return [...path, ...parts.map(String)];
}
