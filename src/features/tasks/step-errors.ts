/** Converts what a task's code throws into records, and records back into errors. */
import { decodeValue } from "../../codec/value-bytes.ts";
import type { TaskError } from "../../definition/task-view.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { checkValue } from "../../model/value-check.ts";
import { maxValueDepth } from "../../model/value.ts";
import { messageOf } from "../../runtime/turns/turn-failures.ts";
import { decoded, encoded, type Cause, type RecordedError } from "./stored-task.ts";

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

/** The largest data that leaves room for the rest of a record within the limits of one value. */
const plainDataBounds = { depthMax: maxValueDepth - 2, nodesMax: limits.valueNodesMax - 4_096 };

/**
 * Converts an error to its recorded form. Data that is too large or is not a value is left out.
 * Data that would take its record beyond the limits of one value is stored as bytes.
 */
export function errorOf({ code, message, data }: LatticeError): RecordedError {
  let encodedData: Uint8Array | undefined;
  try {
    if (data === undefined) return { code, message };
    encodedData = encoded(data, "data");
    return { code, message, data: checkValue(decoded(encodedData), "data", plainDataBounds) };
  } catch {
    return { code, message, ...(encodedData && { encodedData }) };
  }
}

/** Returns a recorded error as users see it. */
export function plainError({ encodedData, ...error }: RecordedError): TaskError {
  return encodedData === undefined ? error : { ...error, data: decodeValue(encodedData) };
}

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
export function stepError(error: RecordedError, cause?: Cause): LatticeError {
  const { code, message, data } = plainError(error);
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
