/** Helpers that broker adapters share for validating options and loading client libraries. */
import { hidden, invalid } from "../../definition/checks/options.ts";

/** A stream or subject name: either fixed, or computed from the connector's key. */
export type NameByKey = string | ((key: string) => string);

export const isText = (value: unknown): value is string =>
  typeof value === "string" && value !== "";

export const nameByKey = {
  wanted: "a name, or a function from a key to a name",
  accepts: (value: unknown): value is NameByKey => isText(value) || typeof value === "function",
};

/**
 * Returns the rule for a required URL option. Errors never show the value, which may hold a
 * password.
 */
export function urlRule(...schemes: readonly string[]) {
  return {
    default: null,
    got: hidden,
    wanted: `a URL that begins with ${schemes.map((scheme) => `${scheme}://`).join(" or ")}`,
    accepts: (value: unknown): value is string =>
      isText(value) &&
      URL.canParse(value) &&
      schemes.includes(new URL(value).protocol.slice(0, -1)),
  };
}

export function nameFor(name: NameByKey, key: string): string {
  return typeof name === "string" ? name : name(key);
}

/**
 * Throws if a source with a fixed stream or subject name uses any key but "0". Otherwise several
 * keys could read the same stream, and each would deliver every message.
 */
export function checkPartition(where: string, option: string, name: unknown, key: string): void {
  if (typeof name === "function" || key === "0") return;
  const advice = `use the key 0, or make ${option} a function of the key`;
  throw invalid(where, `all keys would read the same messages: ${advice}`);
}

/**
 * Explains why the `import()` of an optional dependency failed. Such an import must stand in a
 * `try` block, or bundlers insist on finding the package.
 */
export function missing(where: string, packages: string, cause: unknown): unknown {
  if (!String((cause as NodeJS.ErrnoException).code).endsWith("MODULE_NOT_FOUND")) return cause;
  return invalid(where, `the nodes need its client: npm install ${packages}`);
}

/** Refuses the empty module that webpack, under Next.js, puts in place of a missing dependency. */
export function nonEmpty<M extends object>(library: M): M {
  if (Object.keys(library).some((name) => name !== "default")) return library;
  throw Object.assign(new Error("the module is empty"), { code: "MODULE_NOT_FOUND" });
}

/**
 * Starts loading a broker's client library as soon as its adapter is defined. Loading briefly
 * blocks the process, which must not be blamed on a handler. A failure is reported later, when the
 * adapter connects.
 */
export function preload(load: () => Promise<unknown>): void {
  load().catch(() => undefined);
}
