/**
 * Fingerprints a function's code, so that any node can tell whether it runs the code that blocked
 * another.
 */
import { hash53 } from "../../codec/hash53.ts";
import { unwrapped } from "../../definition/handler.ts";
import type { RegisteredFunction, Registry } from "../../runtime/registry/registry.ts";
import type { CallName } from "./quarantine-table.ts";

const known = new WeakMap<RegisteredFunction, Record<"ofTurns" | "ofSites", string>>();

/**
 * Returns a hash of a function's `version` and source text, excluding any code that it calls. For
 * turns, the hash covers handlers, queries and `migrate`.
 * @returns "" if the function is not defined on this node
 */
export function fingerprintOf(registry: Registry, { functionName, operation }: CallName): string {
  if (!registry.has(functionName)) return "";
  const registered = registry.find(functionName);
  let prints = known.get(registered);
  if (prints === undefined) {
    const { operations, definition, settings } = registered;
    const { migrate, tasks = {}, index = {}, documents } = definition;
    const handlers = [...operations.values()].map(({ run }) => unwrapped(run));
    const routes = registry.names
      .toSorted()
      .flatMap((name) => registry.find(name).definition.follows ?? [])
      .filter(({ event }) => event.source() === definition)
      .map(({ recipients }) => recipients);
    const others = [...routes, ...Object.values(tasks), ...Object.values(index).map(unwrapped)];
    prints = {
      ofTurns: hashOf(settings.version, [...handlers, migrate]),
      ofSites: hashOf(settings.version, [...others, migrate, documents?.read, documents?.write]),
    };
    known.set(registered, prints);
  }
  return operation.startsWith("[") ? prints.ofSites : prints.ofTurns;
}

function hashOf(version: number, parts: readonly unknown[]): string {
  const texts = parts
    .filter((part) => typeof part === "function")
    .map((code) => Function.prototype.toString.call(code));
  return hash53(JSON.stringify([version, texts])).toString(36);
}
