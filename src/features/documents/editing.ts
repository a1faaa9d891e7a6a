/**
 * Enforces a function's rules for the editors of its documents, and applies their edits in a turn.
 */
import type { DocumentSettings } from "../../definition/documents.ts";
import type { Plain, Shape } from "../../definition/kinds.ts";
import { quote } from "../../definition/checks/known-names.ts";
import {
  isSharedKind,
  rejection,
  sharedTypes,
  type EditRequest,
  type Joined,
} from "../../model/documents.ts";
import { LatticeError } from "../../model/error.ts";
import type { TurnOperation } from "../../runtime/operations.ts";
import { fitsRoot } from "../../state/documents/editor-update.ts";
import type { Step } from "../../state/documents/step.ts";
import type { Past } from "../../state/documents/tree.ts";
import { plainOfRoot } from "../../state/documents/values.ts";
import { documentIdOf } from "../../state/documents/refit.ts";
import type { RegisteredFunction, Registry } from "../../runtime/registry/registry.ts";
import type { CodeSite } from "../../runtime/registry/user-code.ts";
import { TurnContext } from "../../runtime/context/turn-context.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import { allows, atOnce, type Subject } from "./access-rule.ts";

/**
 * The operation that applies an `EditRequest`. Its result lists the reasons for refused updates.
 */
export const editOperation = "(edit)";
const reasonLengthMax = 1_024;
const notAllowed = "you may not edit this document";

/**
 * Returns a function's `documents` settings.
 * @throws LatticeError `permission_denied` if it has none
 */
export function documentsOf({ name, definition }: RegisteredFunction): DocumentSettings {
  const { documents } = definition;
  if (documents !== undefined) return documents;
  const advice = "define it with documents: { read: true, write: true }";
  throw new LatticeError("permission_denied", `${name} has no editors: ${advice}`, {
    function: name,
  });
}

export function sharedFieldsOf(shape: Shape): Joined["fields"] {
  const fields = Object.entries(shape);
  return Object.fromEntries(
    fields.flatMap(([name, { kind }]) => (isSharedKind(kind) ? [[name, kind]] : [])),
  );
}

/** The name under which the watchdog tracks a document's `read` and `write` rules. */
export function rulesSite(entity: string): CodeSite {
  return { entity, operation: "[documents]" };
}

/**
 * Creates the operation that applies edits. It counts as a handler, so expiry, migration, metering
 * and memory limits apply.
 */
export function editingOperation(registry: Registry): TurnOperation {
  return {
    runsOn: "turn",
    resolve: ({ address }) => ({
      function: registry.find(address.functionName),
      name: "<edit>",
      isQuery: false,
      isInternal: false,
      isForClients: false,
      mayCreate: true,
      run: (context, input) => edit(context as TurnContext, input as EditRequest),
      schema: undefined,
      quickRuns: 0,
    }),
  };
}

function edit(context: TurnContext, request: EditRequest): readonly string[] {
  const { document, updates, holdsSaved } = request;
  const turn = TurnContext.turnOf(context);
  const draft = turn.draft!;
  const { principal } = turn.request.metadata;
  const log: Subject["log"] = { warn: (message, fields) => context.log.warn(message, fields) };
  const subject = { key: context.key, state: draft.view, log };
  try {
    const { read, write } = documentsOf(turn.operation.function);
    const mayEdit = (): boolean =>
      turn.operation.function.userCode.run(
        rulesSite(turn.name),
        () => allows(read, principal, subject) && allows(write, principal, subject),
      );
    if (!mayEdit()) throw new LatticeError("permission_denied", notAllowed);
    if (document !== 0 && (draft.hasExpired || document !== documentIdOf(draft.entity)))
      throw rejection("stale");
    const refusals = updates.flatMap((update, at) => {
      // The previous update may have changed what the rules allow.
      const isAllowed = at === 0 || mayEdit();
      // The update is copied, because Yjs can be made to read past the end of a view.
      return (
        draft.authors.receive(update.slice(), principal, (step) =>
          isAllowed ? judge(context, step) : notAllowed,
        ) ?? []
      );
    });
    if (holdsSaved === true && refusals.length > 0) throw rejection("early");
    return refusals;
  } catch (error) {
    throw error instanceof LatticeError
      ? turn.refuse(draft.isFork ? undecided(error) : error)
      : error;
  }
}

/**
 * Turns a final refusal into a retryable error. Without a majority, this node's copy may be the one
 * that is out of date.
 */
export function undecided(error: LatticeError): LatticeError {
  if (error.code !== "failed_precondition" && error.code !== "too_large") return error;
  return new LatticeError(
    "unavailable",
    "this request needs a majority of the key's owners: try again later",
    {
      retryAfterMs: 500,
    },
  );
}

function judge(context: TurnContext, step: Step): string | undefined {
  const { draft, operation } = TurnContext.turnOf(context);
  const { shape, definition } = operation.function;
  const { documents } = definition;
  const misfit = misfitOf(step, sharedFieldsOf(shape));
  if (misfit !== undefined || documents?.onEdit === undefined) return misfit;
  const stateAt = (past?: Past): Plain<Shape> =>
    lazyRecord(Object.keys(shape), (name) => {
      const { kind } = shape[name]!;
      TurnContext.turnOf(context).checkActive();
      return isSharedKind(kind)
        ? plainOfRoot(step.document.share.get(name), sharedTypes[kind], past)
        : draft!.plainOf(name);
    });
  const change = {
    key: context.key,
    fields: [...step.roots],
    before: stateAt(step.past),
    after: stateAt(),
  };
  try {
    const verdict = atOnce(documents.onEdit(change, context.caller));
    if (typeof verdict === "string")
      return verdict.slice(0, reasonLengthMax).replace(/\p{Surrogate}/gu, "");
    if (verdict !== false) return undefined;
  } catch (error) {
    logThrown(context.log, "onEdit failed", error);
  }
  return "the edit was refused";
}

function misfitOf(step: Step, fields: Joined["fields"]): string | undefined {
  for (const name of step.roots) {
    const kind = Object.hasOwn(fields, name) ? fields[name] : undefined;
    if (kind === undefined)
      return `the document has no field ${quote(name)}; it has ${Object.keys(fields).join(", ")}`;
    if (!fitsRoot(step, name, sharedTypes[kind])) return `${name} is a Y.${sharedTypes[kind]}`;
  }
  return undefined;
}

function lazyRecord(names: readonly string[], read: (name: string) => unknown): Plain<Shape> {
  const record = {};
  for (const name of names) {
    let value: unknown;
    Object.defineProperty(record, name, { enumerable: true, get: () => (value ??= read(name)) });
  }
  return record;
}
