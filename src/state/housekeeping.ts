/**
 * Tells housekeeping from changes. A commit of housekeeping keeps its entity's timestamp, which
 * therefore says when the entity last changed. Imports compare that time (`whole-state.ts`).
 */
import {
  claimsField,
  documentField,
  expiryField,
  feedField,
  ledgerField,
  timersField,
  versionField,
} from "./crdt/field-tag.ts";
import { writesState } from "./envelope/code-version.ts";
import { isProvisional } from "./envelope/expiry.ts";
import { headTable } from "./envelope/feed.ts";
import type { Operation } from "./operation.ts";

/** The send with which a key tells a claim key that it may have freed the value. */
export const freedOperation = "(claim-freed)";

/**
 * The timestamp of an entity that has had nothing but housekeeping. 0 means that it has no commit,
 * and a restore needs room for a placeholder in between.
 */
export const neverChanged = 2;

/** Whether an operation leaves the user's data as it is, and has no use for its commit's time. */
export function isHousekeeping(operation: Operation): boolean {
  switch (operation.type) {
    case "write": {
      const [field, table] = operation.path;
      if (field === feedField) return table === headTable;
      if (field === expiryField) return isProvisional(operation.value);
      return field === versionField || field === claimsField || field === ledgerField;
    }
    case "remove": {
      const [field] = operation.path;
      return !writesState(operation) && field !== timersField;
    }
    case "send":
      return operation.operation === freedOperation;
    case "migration":
    case "record":
    case "end":
    case "confirm":
    case "discard":
    case "losses":
    case "retire":
      return true;
    case "add":
    case "text":
    case "edits":
    case "fail":
    case "park":
      return false;
    case "outbox":
      return operation.isMove === true;
  }
}

/** Like `isHousekeeping`, for a turn in which only a compaction has written fields. */
export function isRewriting(operation: Operation): boolean {
  if (operation.type === "write" && operation.path[0] === documentField) return true;
  return writesState(operation) || isHousekeeping(operation);
}
