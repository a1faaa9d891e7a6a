/** Converts what a task's code throws into records, and records back into errors. */
import type { TaskError } from "../../definition/task-view.ts";
import { LatticeError } from "../../model/error.ts";
import { messageOf } from "../../runtime/turns/turn-failures.ts";
import { decoded, encoded, type Cause } from "./stored-task.ts";

/**
 * The properties by which libraries tell their errors apart. Others are not recorded, because they
 * often hold the whole request with its credentials.
 */
const causeFields = ["name", "code", "status", "statusCode", "type"];
/** The longest chain of causes that is recorded. A chain may be circular. */
const causesMax = 8;
/** The most errors that are looked at in a tree of causes and `AggregateError`s. */
const errorsMax = 10_000;
/** The most members of an `AggregateError` that its message quotes. */
const quotedMax = 3;
/** The most levels of nested `AggregateError`s that are quoted. They may be circular. */
const quotedDepthMax = 2;

/** Converts an exception to a task error whose message begins with `label`. */
export function labeledError(label: string, thrown: unknown): TaskError {
  const code = thrown instanceof LatticeError ? thrown.code : "handler_error";
  const message = describe(thrown);
  return { code, message: message.startsWith(label) ? message : `${label}: ${message}` };
}

/** Returns the recorded form of an exception and its causes. Never throws. */
export function causeOf(thrown: unknown, depth = 1): Cause {
  const inner = depth < causesMax ? propertyOf(thrown, "cause") : undefined;
  return {
    ...fieldsOf(thrown),
    message: describe(thrown),
    ...(inner !== undefined && { cause: causeOf(inner, depth + 1) }),
  };
}

/** Returns an exception with its causes and the members of `AggregateError`s. */
export function errorsIn(thrown: unknown): Set<unknown> {
  const errors = new Set([thrown]);
  for (const error of errors) {
    for (const inner of [propertyOf(error, "cause"), propertyOf(error, "errors")].flat())
      if (errors.size < errorsMax) errors.add(inner);
  }
  return errors;
}

/** Builds the error of a failed step from its record alone, so that a replay gets the same. */
export function stepError({ code, message, data }: TaskError, cause?: Cause): LatticeError {
  // The data is copied, so that user code cannot modify the stored record.
  const details = { data: decoded(encoded(data, "data")), cause: cause && revived(cause) };
  return new LatticeError(code, message, details);
}

function revived({ message, cause, ...fields }: Cause): Error {
  return Object.assign(new Error(message, cause && { cause: revived(cause) }), fields);
}

/** Adds the first members of an `AggregateError` to its message, which seldom says what failed. */
function describe(thrown: unknown, depth = 1): string {
  const own = ownMessage(thrown);
  const errors = propertyOf(thrown, "errors");
  if (depth > quotedDepthMax || propertyOf(thrown, "name") !== "AggregateError") return own;
  const members = Array.from({ length: quotedMax }, (_, index) => propertyOf(errors, `${index}`))
    .filter((member) => member !== undefined)
    .map((member) => describe(member, depth + 1));
  if (propertyOf(errors, `${quotedMax}`) !== undefined) members.push("…");
  return storable([own, members.join("; ")].filter((part) => part !== "").join(": "));
}

function ownMessage(thrown: unknown): string {
  const message = propertyOf(thrown, "message") ?? propertyOf(thrown, "error");
  if (typeof message === "string") return storable(message);
  const fields = fieldsOf(thrown);
  return storable(Object.keys(fields).length > 0 ? JSON.stringify(fields) : thrown);
}

function fieldsOf(thrown: unknown): Record<string, string | number> {
  const fields: Record<string, string | number> = {};
  for (const name of causeFields) {
    const value = propertyOf(thrown, name);
    if (typeof value === "string") fields[name] = storable(value);
    else if (Number.isFinite(value)) fields[name] = value as number;
  }
  return fields;
}

function propertyOf(thrown: unknown, name: string): unknown {
  try {
    return (thrown as Record<string, unknown> | undefined)?.[name] ?? undefined;
  } catch {
    // Looking at what user code threw may throw again.
    return undefined;
  }
}

/** Returns a text of bounded length without unpaired surrogates, which have no encoding. */
export function storable(value: unknown): string {
  return messageOf(value).replace(/\p{Cs}/gu, "\uFFFD");
}
