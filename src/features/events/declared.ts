/** Looks up the events and subscriptions that a node's functions declare. */
import type { StandardSchema } from "../../definition/checks/standard-schema.ts";
import type { Subscription } from "../../definition/events.ts";
import type { RegisteredFunction, Registry } from "../../runtime/registry/registry.ts";

/** Event subscriptions, keyed by the name of the subscribing function. */
export type Followers = ReadonlyMap<string, readonly Subscription[]>;

/**
 * Caches the followers of each function. A reload replaces all functions, so an entry cannot become
 * stale.
 */
const known = new WeakMap<RegisteredFunction, Followers>();
const nobody: Followers = new Map();

/** Returns the subscriptions to a function's events. */
export function followersOf(registry: Registry, functionName: string): Followers {
  if (!registry.has(functionName)) return nobody;
  const source = registry.find(functionName);
  let followers = known.get(source);
  if (followers === undefined) known.set(source, (followers = findFollowers(registry, source)));
  return followers;
}

function findFollowers(registry: Registry, source: RegisteredFunction): Followers {
  const followers = new Map<string, readonly Subscription[]>();
  for (const name of registry.names) {
    const { follows = [] } = registry.find(name).definition;
    const own = follows.filter(({ event }) => event.source() === source.definition);
    if (own.length > 0) followers.set(name, own);
  }
  return followers;
}

/**
 * The names of the events that a function's handlers may emit, which excludes the built-in gap
 * event.
 */
export function eventNamesOf({ definition: { events = {} } }: RegisteredFunction): string[] {
  return Object.values(events).flatMap(({ name, schema }) => (schema === undefined ? [] : name));
}

export function schemaOfEvent(
  { definition: { events = {} } }: RegisteredFunction,
  name: string,
): StandardSchema | undefined {
  return Object.hasOwn(events, name) ? events[name]!.schema : undefined;
}
