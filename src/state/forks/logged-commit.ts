/** Tells a fork how to treat an uncommitted commit in its process's log. */
import { editorIdsEnd } from "../../model/documents.ts";
import type { CommitLike } from "../commit-like.ts";
import { StateCommit } from "../commit.ts";
import {
  claimsField,
  documentField,
  expiryField,
  ledgerField,
  reservedField,
} from "../crdt/field-tag.ts";
import type { CallName } from "../envelope/call-record.ts";
import { plainName } from "../envelope/day-records.ts";
import { isStamping } from "../envelope/code-version.ts";
import { notesDeletion } from "../envelope/feed.ts";
import { freedOperation } from "../housekeeping.ts";
import type { Operation } from "../operation.ts";
import { loadedYjs } from "../yjs.ts";

export interface LoggedCommit {
  /** The protected call that made the commit, as `callKey` names it. */
  readonly call: string | undefined;
  /** A hash of that call's handler, input and principal, if it succeeded. */
  readonly request: number | undefined;
  /** Whether the commit does nothing but record its call, or migrate, renew or delete the entity. */
  readonly isEmpty: boolean;
  /** Whether the commit has no further effect if it was also made on the other side of a split. */
  readonly isIdempotent: boolean;
  /**
   * Whether a rebase can keep or drop the commit. It cannot if the commit replaces a document, takes
   * a step of a transaction, or claims or frees a unique value, which other keys must agree on.
   */
  readonly isRebasable: boolean;
}

/** The fields whose changes only a majority can decide. */
const majorityFields = [documentField, reservedField, claimsField, ledgerField];

export function describe(commit: CommitLike): LoggedCommit {
  const { operations } = StateCommit.decode(commit);
  const record = operations.find((operation) => operation.type === "record");
  return {
    call: record && callKey(record.call),
    request: record?.call.outcome.type === "ok" ? record.call.digest : undefined,
    isEmpty: operations.every((operation) => operation === record || isIncidental(operation)),
    isIdempotent: record === undefined && isOfEditor(operations),
    isRebasable: !operations.some(needsMajority),
  };
}

export function callKey({ caller, number, path }: CallName): string {
  return `${number} ${path} ${plainName(caller)}`;
}

function needsMajority(operation: Operation): boolean {
  // A delete frees the key's values without naming their field, so only this send reveals it.
  if (operation.type === "send") return operation.operation === freedOperation;
  return majorityFields.some((field) => isOn(field, operation));
}

/** Whether the operations apply an editor's update, or do nothing but delete from the document. */
function isOfEditor(operations: readonly Operation[]): boolean {
  const text = operations.find((operation) => operation.type === "text");
  const clients = text && loadedYjs()?.parseUpdateMeta(text.update).to;
  if (clients === undefined) return false;
  if (clients.size > 0) return [...clients.keys()].some((client) => client < editorIdsEnd);
  return operations.every((operation) => operation === text || isIncidental(operation));
}

/** Whether any call would have caused the operation. */
function isIncidental(operation: Operation): boolean {
  if (operation.type === "migration" || notesDeletion(operation)) return true;
  return isStamping(operation) || renewsExpiry(operation);
}

function renewsExpiry(operation: Operation): boolean {
  return operation.type === "write" && isOn(expiryField, operation) && Number(operation.value) >= 0;
}

function isOn(field: string, operation: Operation): boolean {
  return "path" in operation && operation.path[0] === field;
}
