/**
 * Lets a stored release load although new code with the same definitions is refused. Nobody can edit
 * that code, and a node that refused it would serve nothing.
 */
import type { StandardSchema } from "../../definition/checks/standard-schema.ts";
import { lastingDefectOf } from "../../definition/checks/value-schema.ts";
import type { DefineFunction } from "../../definition/define-function.ts";
import { withoutRetired } from "../../definition/function-options.ts";
import { isStandardSchema } from "../../definition/handler.ts";
import { defineUnguardedWebhook, exposureOf } from "../../definition/webhook.ts";
import { noop } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import type { Registry } from "../../runtime/registry/registry.ts";
import type { AnyKind } from "../../state/any-kind.ts";
import { innerOf } from "../../state/schemas.ts";
import type { OwnModules } from "./load-bundle.ts";

type Declare = (...given: unknown[]) => AnyKind;

interface Main {
  readonly defineFunction: DefineFunction;
  readonly crdt: Readonly<Record<string, Declare>>;
}

/** Why `crdt` would refuse each of these fields of stored releases. */
const refusals = new WeakMap<AnyKind, string>();

/**
 * Returns the modules for a bundle that the cluster has stored.
 * @param hasAuth whether its `auth` is used. If not, its list of tokens need not be valid
 */
export function forStoredCode(modules: OwnModules, hasAuth = false): OwnModules {
  const main = modules["latticework"] as Main;
  const kinds = Object.entries(main.crdt).map(([name, declare]) => [name, lenient(name, declare)]);
  const crdt = Object.fromEntries(kinds) as Main["crdt"];
  return {
    ...modules,
    latticework: {
      ...main,
      crdt,
      defineFunction: droppingRetired(main.defineFunction),
      defineWebhook: defineUnguardedWebhook,
    },
    "latticework/node": {
      ...(modules["latticework/node"] as object),
      ...(!hasAuth && { tokenAuth: () => noop }),
    },
  };
}

/** Describes the schemas of a node's functions that check nothing, or that fail wherever they are used. */
export function schemaFlawsOf(registry: Registry): string[] {
  return registry.names.flatMap((name) =>
    Object.entries(registry.find(name).shape).flatMap(([field, kind]) => {
      const flaw = flawOf(kind);
      return flaw === undefined ? [] : `${name}.state.${field}: ${flaw}`;
    }),
  );
}

/** Describes the webhooks of a stored release whose handlers are not `internal`. */
export function webhookFlawsOf(registry: Registry): string[] {
  return registry.names.flatMap((name) => {
    const flaw = exposureOf(registry.find(name).definition);
    return flaw === undefined ? [] : `the webhook ${name}: ${flaw}`;
  });
}

function flawOf(kind: AnyKind): string | undefined {
  const defect = kind["~schema"] && lastingDefectOf(kind["~schema"]);
  if (refusals.has(kind)) return refusals.get(kind);
  return kind.kind === "map" ? flawOf(innerOf(kind)) : defect && `the schema ${defect}`;
}

function droppingRetired(define: DefineFunction): unknown {
  return Object.assign((parts: object): unknown => define(withoutRetired(parts)), {
    with: (defaults: object) => droppingRetired(define.with(withoutRetired(defaults))),
  });
}

function lenient(name: string, declare: Declare): Declare {
  return (...given) => {
    try {
      return declare(...given);
    } catch (error) {
      const kind = error instanceof LatticeError && unchecked(name, declare, given);
      if (!kind) throw error;
      refusals.set(kind, error.message);
      return kind;
    }
  };
}

/** Declares a field without examining its arguments, or returns `undefined` if it has no initial value. */
function unchecked(name: string, declare: Declare, given: unknown[]): AnyKind | undefined {
  const [first, second] = given;
  if (!isStandardSchema(first)) {
    if (name === "register" || name === "record")
      return { ...declare({}), default: structuredClone(first) } as AnyKind;
    return name === "map" ? declare(first) : declare();
  }
  if (name === "table" || name === "map") return { ...declare(), "~schema": first };
  if (name !== "register" && name !== "record") return declare();
  const initial = rawOutputOf(first, name === "record" ? {} : second);
  return initial === undefined ? undefined : { ...declare(initial), "~schema": first };
}

function rawOutputOf(schema: StandardSchema, value: unknown): unknown {
  const result = schema["~standard"].validate(value);
  // The clone of an instance is a plain object.
  return "value" in result ? structuredClone(result.value) : undefined;
}
