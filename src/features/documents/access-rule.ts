/** Evaluates the rules that say who may open or edit a key's document, or hear its broadcasts. */
import type { Caller, Log } from "../../definition/contexts.ts";
import type { DocumentRule } from "../../definition/documents.ts";
import type { Shape, View } from "../../definition/kinds.ts";
import { isThenable } from "../../model/any-realm.ts";
import { LatticeError } from "../../model/error.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { migrate } from "../migration/migration.ts";

/** The key and state against which a rule is evaluated. */
export interface Subject {
  readonly key: string;
  readonly state: View<Shape>;
  readonly log: Pick<Log, "warn">;
}

/** Evaluates an access rule. A rule that throws denies access. */
export function allows(rule: DocumentRule<Shape>, principal: string, subject: Subject): boolean {
  if (typeof rule === "boolean") return rule;
  try {
    return atOnce(rule(callerOf(principal), { key: subject.key, state: subject.state })) === true;
  } catch (error) {
    logThrown(subject.log, "an access rule failed, and so denies access", error);
    return false;
  }
}

/** Returns a subject whose state is a read-only, migrated view of an entity, made when it is first read. */
export function subjectOf(
  key: string,
  entity: Entity,
  registered: RegisteredFunction,
  log: Subject["log"],
): Subject {
  let view: View<Shape> | undefined;
  return {
    key,
    log,
    get state() {
      return (view ??= viewOf(entity, registered));
    },
  };
}

/** Returns the result of a check that must not be async. @throws LatticeError `invalid_argument` */
export function atOnce(result: unknown): unknown {
  if (!isThenable(result)) return result;
  result.then(undefined, () => undefined);
  throw new LatticeError(
    "invalid_argument",
    "it must return its result synchronously, and cannot be async",
  );
}

function viewOf(entity: Entity, registered: RegisteredFunction): View<Shape> {
  const { shape, code } = registered;
  const draft = new Draft({ entity, shape, writer: 0, hybridTime: entity.hybridTime, code });
  migrate(draft, entity, registered);
  return draft.view;
}

function callerOf(principal: string): Caller {
  return { type: "client", id: "", ...(principal === "" ? {} : { principal }) };
}
