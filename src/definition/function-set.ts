/** Validates and inspects the function definitions given to a node. */
import { LatticeError } from "../model/error.ts";
import { checkFunctionName } from "../model/names.ts";
import type { Connections } from "./define-function.ts";
import { expireOperation } from "./expiry.ts";
import {
  isFunctionDefinition,
  type AnyFunction,
  type Functions,
  type Operation,
} from "./function-definition.ts";
import { routesOf } from "./routes.ts";
import { webhookOf } from "./webhook.ts";

export const functionsMax = 1_024;

/**
 * Validates the functions given to a node.
 * @throws LatticeError `invalid_argument` for an invalid name, a value that did not come from
 *   `defineFunction`, one definition under two names, several routes, or a subscription or webhook that refers to a
 *   function missing from `functions`
 */
export function checkFunctionSet(functions: Functions): void {
  const entries = Object.entries(functions);
  if (entries.length > functionsMax) {
    throw refusal(`a node has at most ${functionsMax} functions, got ${entries.length}`);
  }
  const names = new Map<unknown, string>();
  for (const [name, definition] of entries) {
    checkFunctionName(name);
    if (!isFunctionDefinition(definition)) {
      throw refusal(
        `functions.${name} is not a function definition: give it the result of defineFunction({ … })`,
      );
    }
    const other = names.get(definition);
    if (other !== undefined) {
      throw refusal(
        `'${other}' and '${name}' are the same definition: call defineFunction once for each`,
      );
    }
    names.set(definition, name);
  }
  for (const [name, definition] of entries) {
    checkSources(name, definition, names);
    checkTargets(name, definition, names);
  }
  const [routes, others] = routesIn(functions);
  if (others !== undefined)
    throw refusal(`'${routes}' and '${others}' are both routes: mount one in the other's router`);
}

/** Returns the names of the definitions that `defineRoutes` has made. */
export function routesIn(functions: Functions): string[] {
  return Object.keys(functions).filter((name) => routesOf(functions[name]!) !== undefined);
}

/**
 * Returns the functions of a user's module: its export `functions`, or else every exported
 * definition.
 */
export function functionsIn(exported: Readonly<Record<string, unknown>>): Functions | undefined {
  if (exported["functions"] !== undefined) return exported["functions"] as Functions;
  const definitions = Object.entries(exported).filter(([, value]) => isFunctionDefinition(value));
  return definitions.length === 0 ? undefined : (Object.fromEntries(definitions) as Functions);
}

function checkTargets(
  name: string,
  definition: AnyFunction,
  names: ReadonlyMap<unknown, string>,
): void {
  for (const [target, handlers] of webhookOf(definition)?.calls ?? []) {
    if (names.has(target)) continue;
    const what = `the webhook ${name} calls ${handlers.join(", ")} of a function`;
    throw refusal(`${what} that the node is started without: add it to \`functions\``);
  }
}

function checkSources(
  name: string,
  { follows = [] }: AnyFunction & Connections,
  names: ReadonlyMap<unknown, string>,
): void {
  const orphan = follows.find(({ event }) => !names.has(event.source()));
  if (orphan === undefined) return;
  const what = `${name} follows the event ${orphan.event.name} of a function`;
  throw refusal(`${what} that the node is started without: add it to \`functions\``);
}

/**
 * Returns a function's lifecycle callbacks (`onExpire`, if defined), each with the operation name
 * under which the node runs it like a handler.
 */
export function callbacksOf({ onExpire }: AnyFunction): readonly (readonly [string, Operation])[] {
  return onExpire === undefined ? [] : [[expireOperation, onExpire]];
}

/**
 * Returns a function's code version and whether it has a `migrate`. Commits use these to record
 * which version wrote the state.
 */
export function codeOf({ settings, migrate }: AnyFunction): {
  readonly version: number;
  readonly migrates: boolean;
} {
  return { version: settings.version, migrates: migrate !== undefined };
}

function refusal(message: string): LatticeError {
  return new LatticeError("invalid_argument", message);
}
